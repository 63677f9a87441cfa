// The hash space of keys in parts, and a tree of hashes over the records in each part.
//
// A node's hash is the exclusive or of all records below it, so a write changes three numbers and
// reads nothing. A *partition* is what the ring gives to owners as a whole; it has 16 branches of
// 16 leaves. Threads: a value.
#pragma once

#include "base/bytes.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::leaderless {

enum class Level : std::uint8_t { partition = 0, branch = 1, leaf = 2 };

inline constexpr unsigned kPartitionBits = 10;
inline constexpr unsigned kFanOutBits = 4;
inline constexpr std::uint32_t kPartitions = 1U << kPartitionBits;
inline constexpr std::uint32_t kFanOut = 1U << kFanOutBits;
inline constexpr std::uint32_t kLeavesOfPartition = kFanOut * kFanOut;
inline constexpr std::uint32_t kLeaves = kPartitions * kLeavesOfPartition;

// Of a position (codec/cluster/position.h), or of the beginning of one.
[[nodiscard]] std::uint32_t leaf_at(base::ByteView position);
[[nodiscard]] std::uint32_t leaf_of(base::ByteView key);
[[nodiscard]] inline std::uint32_t partition_of(base::ByteView key) {
  return leaf_of(key) / kLeavesOfPartition;
}
// The first position of a leaf; behind the last one "": to the end.
[[nodiscard]] std::string leaf_begin(std::uint32_t leaf);
[[nodiscard]] inline std::string partition_begin(std::uint32_t partition) {
  return leaf_begin(partition * kLeavesOfPartition);
}

class MerkleTree {
 public:
  // A record's hash comes or goes.
  void flip(std::uint32_t leaf, std::uint64_t hash);
  // 0: nothing is below it. Nodes of a level are numbered through all partitions.
  [[nodiscard]] std::uint64_t hash(Level level, std::uint32_t node) const;

  // The leaves that have something.
  [[nodiscard]] std::string encode_partition(std::uint32_t partition) const;
  // Into an empty partition. False: malformed.
  [[nodiscard]] bool restore_partition(std::uint32_t partition, base::ByteView encoded);
  // Partitions that have changed since forget_changes().
  [[nodiscard]] std::vector<std::uint32_t> changed() const;
  void forget_changes();

 private:
  struct Part {
    std::uint64_t root = 0;
    std::array<std::uint64_t, kFanOut> branches = {};
    std::array<std::uint64_t, kLeavesOfPartition> leaves = {};
    bool has_changed = false;
  };

  std::array<std::unique_ptr<Part>, kPartitions> parts_;  // null: never had anything
};

}  // namespace ostraka::leaderless
