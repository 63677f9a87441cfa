// Counts a node's active (not quiesced) replicas, except the meta shard. Each costs heartbeats, so
// the more there are, the sooner an idle shard quiesces. This leaves the node's CPU to the shards
// in use, however many shards it has.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::replica {

class ActiveShards {
 public:
  void add() { ++count_; }
  void remove() { --count_; }
  [[nodiscard]] std::int64_t count() const { return count_; }
  // How long an idle shard stays active: `most`, while few shards are active.
  [[nodiscard]] base::Duration idle_time(base::Duration most) const {
    // A hundred active shards cost a few tenths of a percent of a core. Below kLeast, quiescing and
    // waking cost more messages than the heartbeats that they save.
    constexpr std::int64_t kFew = 100;
    constexpr base::Duration kLeast = base::Duration::milliseconds(100);
    return std::min(most, std::max(kLeast, most * kFew / std::max(kFew, count_)));
  }

 private:
  std::int64_t count_ = 0;
};

}  // namespace ostraka::replica
