// The partitions of the key hash space, and a Merkle tree over the records of each partition.
//
// A tree node's hash is the XOR of all record hashes below it, so a write updates three numbers and
// reads nothing. A partition is the unit that the ring assigns to owners; it has 16 branches of 16
// leaves each. Threads: a value type.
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

// The leaf of a position (codec/cluster/position.h) or of a position prefix.
[[nodiscard]] std::uint32_t leaf_at(base::ByteView position);
[[nodiscard]] std::uint32_t leaf_of(base::ByteView key);
[[nodiscard]] inline std::uint32_t partition_of(base::ByteView key) {
  return leaf_of(key) / kLeavesOfPartition;
}
// The first position of a leaf. Past the last leaf it is "", which means the end.
[[nodiscard]] std::string leaf_begin(std::uint32_t leaf);
[[nodiscard]] inline std::string partition_begin(std::uint32_t partition) {
  return leaf_begin(partition * kLeavesOfPartition);
}

class MerkleTree {
 public:
  // Adds or removes a record's hash.
  void flip(std::uint32_t leaf, std::uint64_t hash);
  // 0 for an empty subtree. The nodes of a level are numbered across all partitions.
  [[nodiscard]] std::uint64_t hash(Level level, std::uint32_t node) const;

  // Encodes the non-empty leaves.
  [[nodiscard]] std::string encode_partition(std::uint32_t partition) const;
  // The partition must be empty. Returns false if the input is malformed.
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

  std::array<std::unique_ptr<Part>, kPartitions> parts_;  // null: never had a record
};

}  // namespace ostraka::leaderless
