// The time that a protocol is told: the monotonic clock, of which a sleep counts for the length of
// a lease at most.
//
// So no time-out of a protocol ends because its replica slept, and every lease does: it is shorter
// than what a longer sleep counts. A promise that this node gave lasts at least as long as it was
// given for, since this time never runs ahead of the monotonic clock. Threads: a value; none.
#pragma once

#include "base/planted_bug.h"
#include "base/time.h"

#include <algorithm>

namespace ostraka::replica {

class ProtocolClock {
 public:
  explicit ProtocolClock(base::Duration lease) : lease_(lease) {}

  // At this monotonic time; never falls when that does not.
  [[nodiscard]] base::Instant at(base::Instant now) const {
    return std::min(now, stops_at_) - left_out_;
  }
  // When it will show `time`, unless there is another sleep before. Requires that there is none
  // now.
  [[nodiscard]] base::Instant when(base::Instant time) const {
    return time == base::Instant::never() ? time : time + left_out_;
  }

  void enter_quiescence(base::Instant now) {
    const bool keeps = planted(base::PlantedBug::replica_clock_gap_ignored);
    stops_at_ = now + (keeps ? base::Duration() : lease_);
  }
  // True when what was promised to this node before it fell asleep is over.
  bool wake(base::Instant now) {
    const bool stopped = now >= stops_at_;
    if (stopped) {
      left_out_ = left_out_ + (now - stops_at_);
    }
    stops_at_ = base::Instant::never();
    return stopped;
  }

 private:
  base::Duration lease_;
  base::Duration left_out_;
  base::Instant stops_at_ = base::Instant::never();  // of the sleep that is under way
};

}  // namespace ostraka::replica
