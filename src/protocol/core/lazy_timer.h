// A driver timer that is rescheduled only when the new deadline is earlier. If it fires too early,
// its owner checks the deadline and arms it again. Postponing a deadline, as every heartbeat does,
// therefore costs no timer request.
//
// A value type; no threads. The owner keeps the actual deadline.
#pragma once

#include "base/time.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"

namespace ostraka::protocol {

class LazyTimer {
 public:
  explicit LazyTimer(TimerId id) : id_(id) {}

  // Fires at `deadline` or earlier; Instant::never() requests nothing.
  void arm(base::Instant deadline, Effects& out) {
    if (deadline < armed_) {
      armed_ = deadline;
      out.timers.push_back({id_, deadline});
    }
  }
  // Call it first when the timer fires.
  void fired() { armed_ = base::Instant::never(); }

 private:
  TimerId id_;
  base::Instant armed_ = base::Instant::never();
};

}  // namespace ostraka::protocol
