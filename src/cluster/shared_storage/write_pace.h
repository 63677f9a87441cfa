// The rate at which a keyspace may be written while its uploads fall behind.
//
// Only the end of a flush frees backlog, so writers that filled it would stall until then. The rate
// spreads the free part over the expected wait for the next flush, and so falls as the backlog
// grows. Threads: one reactor.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::cluster {

class WritePace {
 public:
  void update(std::uint64_t backlog, std::uint64_t limit, base::Instant now) {
    if (!is_limited()) {
      *this = {};
      if (backlog < limit / 2) {
        return;
      }
      freed_at_ = now;
    }
    if (backlog < std::exchange(backlog_, backlog)) {
      last_wait_ = now - std::exchange(freed_at_, now);
    }
    if (backlog >= limit / 4) {
      high_at_ = now;
    }
    const base::Duration wait = std::max({kWaitMin, last_wait_, (now - freed_at_) * 2});
    const std::uint64_t rate = (limit - std::min(backlog, limit)) * 1000 /
                               static_cast<std::uint64_t>(wait.as_milliseconds());
    // The backlog is low for a while after every flush, which does not end the overload.
    const bool is_over = now - high_at_ > std::max(kWaitMin, last_wait_) * 2;
    bytes_per_second_ = is_over ? 0 : std::max<std::uint64_t>(rate, 1);
  }

  [[nodiscard]] bool is_limited() const { return bytes_per_second_ != 0; }
  // 0: no limit.
  [[nodiscard]] std::uint64_t bytes_per_second() const { return bytes_per_second_; }

 private:
  // Well above the time that a new rate needs to reach the writers.
  static constexpr base::Duration kWaitMin = base::Duration::seconds(2);

  std::uint64_t bytes_per_second_ = 0;
  std::uint64_t backlog_ = 0;
  base::Instant freed_at_;
  base::Instant high_at_;
  base::Duration last_wait_;
};

}  // namespace ostraka::cluster
