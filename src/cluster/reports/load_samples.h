// Which keys of the shards that are led here are asked for: a sample of reads and writes, from
// which follows where a busy shard is best cut in two.
//
// Costs a counter for each command, and for one in 64 a look into it. Threads: one reactor. Memory:
// a few kilobytes for each busy shard.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "model/shard.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class LoadSample {
 public:
  // An encoded command of the shard.
  void note(base::ByteView command, model::Partition partition) {
    if (++seen_ % kSampleInterval == 0) {
      take(command, partition);
    }
  }
  // The same for a write. Each of its keys counts, because a run of pipelined writes arrives as
  // one command.
  void note_write(base::ByteView command, model::Partition partition);
  // The keys beyond the first of each write, since the last call.
  [[nodiscard]] std::uint64_t take_extra_key_count() { return std::exchange(extra_keys_, 0); }

  // Any key of the shard, drawn evenly: what says where it is cut when it is large and little
  // asked.
  void note_key(base::ByteView key, model::Partition partition);
  // The position that halves the keys; none before there are enough draws.
  [[nodiscard]] std::optional<std::string> middle_of_keys(const model::ShardBounds& bounds) const;

  // The position that halves the load. None while too little is known, or when no cut would: one
  // key takes three quarters of it.
  [[nodiscard]] std::optional<std::string> middle(const model::ShardBounds& bounds) const;
  // Whichever of the two helps. `is_large`: the shard is to be cut for its size.
  [[nodiscard]] std::optional<std::string> split_key(const model::ShardBounds& bounds,
                                                     bool is_large) const;
  // The key that takes more than half of the load, or "{tag}*" when those of one tag do.
  [[nodiscard]] std::optional<std::string> hot_key(const model::ShardBounds& bounds) const;

 private:
  static constexpr std::uint64_t kSampleInterval = 64;
  static constexpr std::size_t kSamplesMax = 128;

  void take(base::ByteView command, model::Partition partition);
  void keep(base::ByteView key, model::Partition partition);
  // Sorted; none while they are too few to judge by.
  [[nodiscard]] std::vector<base::ByteView> sampled_keys_within(
      const model::ShardBounds& bounds) const;

  std::uint64_t seen_ = 0;
  std::uint64_t extra_keys_ = 0;
  std::array<std::string, kSamplesMax> positions_;  // the newest; a ring
  std::size_t taken_ = 0;
  static constexpr std::size_t kDraws = 15;
  std::array<std::string, kDraws> drawn_;  // positions; a ring
  std::size_t draws_ = 0;
};

using LoadSamples = std::map<model::ShardId, LoadSample>;

}  // namespace ostraka::cluster
