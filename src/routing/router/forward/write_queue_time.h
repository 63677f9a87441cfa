// Admission control for writes: limits their queueing time, whereas the other limits count bytes
// and calls. A refused write gets `busy` before it has a serial, so it leaves no gap. The check is
// here and not in the replica, whose `busy` the router only retries.
//
// The expected wait of a new write is the age of the oldest unanswered write, scaled by the ratio
// of the writes ahead of each. The base latency of a long link or a slow disk is not queueing, so
// the shortest wait of the last 5 to 10 s is subtracted. That baseline comes only from writes that
// arrived while few were in flight, so a standing queue is never mistaken for a slow link. With few
// writes in flight nothing is refused, so a stalled disk or leader does not reject light traffic.
// Threads: one reactor.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace ostraka::router {

// When a write arrived, and how many writes were in flight then.
struct Arrival {
  base::Instant at;
  std::uint32_t in_flight = 0;
};

class WriteQueueTime {
 public:
  WriteQueueTime(std::size_t calls_min, base::Duration time_max)
      : calls_min_(calls_min), time_max_(time_max) {}

  // Records that the write with this arrival was answered at `now`.
  void on_answer(const Arrival& arrival, base::Instant now) {
    if (arrival.in_flight >= calls_min_) {
      return;
    }
    const base::Duration wait = now - arrival.at;
    if (!known_ || now - began_ >= kHalfWindow) {
      before_ = known_ && now - began_ < kHalfWindow * 2 ? current_ : wait;
      current_ = wait;
      began_ = now;
      known_ = true;
    }
    current_ = std::min(current_, wait);
  }

  // `oldest` is the oldest write in flight.
  [[nodiscard]] bool is_too_long(const Arrival& oldest, std::size_t in_flight,
                                 base::Instant now) const {
    if (in_flight < calls_min_) {
      return false;
    }
    const base::Duration queued = now - oldest.at - std::min(before_, current_);
    const auto before_oldest = std::max<std::size_t>(oldest.in_flight, calls_min_);
    return queued.as_microseconds() * static_cast<std::int64_t>(in_flight) >
           time_max_.as_microseconds() * static_cast<std::int64_t>(before_oldest);
  }

 private:
  static constexpr base::Duration kHalfWindow = base::Duration::seconds(5);

  std::size_t calls_min_;
  base::Duration time_max_;
  // The shortest wait in each half of the window. Old values stay until there is a new sample.
  base::Duration before_;
  base::Duration current_;
  base::Instant began_;  // start of the current half
  bool known_ = false;
};

}  // namespace ostraka::router
