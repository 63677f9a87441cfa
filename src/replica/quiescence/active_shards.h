// How many replicas of a node are awake, home shard aside. Each of them has its heartbeats, so the
// more there are, the sooner one that nobody uses sleeps: however many shards a node has, those
// that are in use get its time.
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
  // How long one stays awake that nobody uses: `most`, while there are few.
  [[nodiscard]] base::Duration wait_timeout(base::Duration most) const {
    // A hundred cost some tenths of a percent of a core. What is shorter than the least costs more
    // messages to sleep and to wake than heartbeats meanwhile.
    constexpr std::int64_t kFew = 100;
    constexpr base::Duration kLeast = base::Duration::milliseconds(100);
    return std::min(most, std::max(kLeast, most * kFew / std::max(kFew, count_)));
  }

 private:
  std::int64_t count_ = 0;
};

}  // namespace ostraka::replica
