// Decides which neighbours' snapshots a repair requests while a shard's own snapshot is missing.
// The shard may have been merged, and its keys then come with another shard of its keyspace.
//
// Threads: one reactor.
#pragma once

#include "model/ids.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

namespace ostraka::store {

class AbsorberSearch {
 public:
  // Called once in each round of requests. A neighbour is requested until its snapshot arrives,
  // because the receiver accepts few snapshots at once and would reject the same ones in every
  // search.
  [[nodiscard]] const std::set<model::ShardId>& next_round(std::set<model::ShardId> neighbours) {
    if (++rounds_waited_ < interval_) {
      std::erase_if(pending_, [&](model::ShardId shard) { return !neighbours.contains(shard); });
      return pending_;
    }
    rounds_waited_ = 0;
    interval_ = std::min(2 * interval_, kIntervalMax);
    pending_ = std::move(neighbours);
    return pending_;
  }
  void on_snapshot(model::ShardId shard) { pending_.erase(shard); }

 private:
  static constexpr std::uint32_t kIntervalMin = 2;
  // Backoff limit, so that the neighbours of a permanently lost shard are not fetched constantly.
  static constexpr std::uint32_t kIntervalMax = 300;

  std::set<model::ShardId> pending_;
  std::uint32_t rounds_waited_ = 0;
  std::uint32_t interval_ = kIntervalMin;  // rounds between two searches
};

}  // namespace ostraka::store
