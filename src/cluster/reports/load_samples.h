// Samples the keys that are read and written in the shards led by this node, to choose split points
// for busy shards.
//
// Costs a few instructions per key, and decodes one in 64 of the commands with one operation.
// Threads: one reactor. Memory: a few kilobytes per busy shard.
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
  // Takes an encoded command for the shard. Each of its keys counts, because a pipeline may arrive
  // as one command.
  void note(base::ByteView command, model::Partition partition);
  // The keys beyond the first of each command, since the last call.
  [[nodiscard]] std::uint64_t take_extra_key_count() { return std::exchange(extra_keys_, 0); }

  // Takes a uniformly drawn key of the shard. Such keys give the split point of a large, idle
  // shard.
  void note_key(base::ByteView key, model::Partition partition);
  // Called with each report of a shard that is not about to be split. A draw costs many seeks, and
  // only a manual split would use it, so most reports skip it unless the shard has grown.
  [[nodiscard]] bool is_draw_due(const model::ShardBounds& bounds, std::uint64_t shard_bytes);
  // Whether enough keys of these bounds were drawn to find their middle.
  [[nodiscard]] bool has_drawn_within(const model::ShardBounds& bounds) const;
  // The position that halves the keys; none before there are enough draws.
  [[nodiscard]] std::optional<std::string> middle_of_keys(const model::ShardBounds& bounds) const;

  // The position that halves the load. None if there are too few samples, or if no split would help
  // because one key has three quarters of the load.
  [[nodiscard]] std::optional<std::string> middle(const model::ShardBounds& bounds) const;
  // The split point by load or by keys. `is_large`: the shard is split because of its size.
  [[nodiscard]] std::optional<std::string> split_key(const model::ShardBounds& bounds,
                                                     bool is_large) const;
  // The key with more than half of the load, or "{tag}*" if the keys of one hash tag have that.
  [[nodiscard]] std::optional<std::string> hot_key(const model::ShardBounds& bounds) const;

 private:
  static constexpr std::uint64_t kSampleInterval = 64;
  static constexpr std::size_t kSamplesMax = 128;

  [[nodiscard]] bool is_next_sampled();
  void take(base::ByteView command, model::Partition partition);
  void keep(base::ByteView key, model::Partition partition);
  // Sorted; empty while there are too few samples.
  [[nodiscard]] std::vector<base::ByteView> sampled_keys_within(
      const model::ShardBounds& bounds) const;

  std::uint64_t seen_ = 0;
  std::uint64_t extra_keys_ = 0;
  std::array<std::string, kSamplesMax> positions_;  // ring buffer of the newest samples
  std::size_t taken_ = 0;
  static constexpr std::size_t kDraws = 15;
  std::array<std::string, kDraws> drawn_;  // ring buffer of drawn positions
  std::size_t draws_ = 0;
  std::size_t renewed_at_draw_ = 0;   // `draws_` when the replacement of all keys last began
  std::uint64_t smallest_bytes_ = 0;  // of the shard since then
  std::uint64_t skipped_draws_ = 0;
};

using LoadSamples = std::map<model::ShardId, LoadSample>;

}  // namespace ostraka::cluster
