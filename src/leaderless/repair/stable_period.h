// Over which time a member is known to have been calm: running, in one epoch, without a stray. Each
// member watches itself, and tells who asks for how long that has been so. Nothing here comes
// second-hand, and an answer that is late proves less, never more: docs/design/0024-membership.md.
//
// Threads: values.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <utility>

namespace ostraka::leaderless {

// Longer without a look at itself: the member was away.
inline constexpr base::Duration kPauseMax = base::Duration::seconds(1);

// Whether this node has run without a pause, and its wall clock without a step.
class StabilityMonitor {
 public:
  // Several times a second. False: not since the last look.
  [[nodiscard]] bool tick(base::Instant now, std::int64_t wall_ms) {
    const std::int64_t offset_ms = wall_ms - (now - base::Instant()).as_milliseconds();
    const bool has_stepped =
        std::abs(offset_ms - std::exchange(offset_ms_, offset_ms)) > kPauseMax.as_milliseconds();
    const bool has_run = has_checked_recently(now);
    checked_at_ = now;
    return has_run && !has_stepped;
  }
  [[nodiscard]] bool has_checked_recently(base::Instant now) const {
    return checked_at_.has_value() && now - *checked_at_ <= kPauseMax;
  }

 private:
  std::optional<base::Instant> checked_at_;
  std::int64_t offset_ms_ = 0;
};

// What one member has answered. Times are those of the node that asked.
class PeerStability {
 public:
  struct Answer {
    base::Instant asked;
    base::Instant answered;
    std::optional<base::Duration> stable_for;  // by the member's clock; none: it is not
    bool has_clock_skew = false;
  };

  // In the order in which they were given.
  void add(const Answer& answer) {
    if (!answer.stable_for.has_value() || answer.has_clock_skew) {
      since_ = base::Instant::never();
    } else if (has_run_until(*answer.stable_for, answer.answered)) {
      since_ = std::max(since_, answer.answered - *answer.stable_for);
    } else {
      since_ = answer.answered;
    }
    last_ = answer;
  }

  // It was calm from the one to the other. Never: it is not.
  [[nodiscard]] base::Instant since() const { return since_; }
  [[nodiscard]] base::Instant until() const { return last_.asked; }
  // Whatever its clock is.
  [[nodiscard]] bool has_no_hints(base::Instant now) const {
    return last_.stable_for.has_value() && now - last_.asked <= kPauseMax;
  }

 private:
  // A machine that was suspended does not know of it, so its own word for the past is not enough:
  // from one answer to the next its clock has to have run as far as ours.
  [[nodiscard]] bool has_run_until(base::Duration stable_for, base::Instant answered) const {
    return since_ != base::Instant::never() && last_.stable_for.has_value() &&
           stable_for - *last_.stable_for + kPauseMax >= answered - last_.asked;
  }

  base::Instant since_ = base::Instant::never();
  Answer last_;
};

}  // namespace ostraka::leaderless
