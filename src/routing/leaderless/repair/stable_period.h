// The stable period of a member: the interval in which it is known to have been running, in one
// epoch and without hints. Each member monitors itself and reports the length of that period when
// asked. Reports are never second-hand, and a late reply only shortens the proven interval. Design:
// docs/design/0024.
//
// Threads: value types.
#pragma once

#include "base/time.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <utility>

namespace ostraka::leaderless {

// A longer gap between self-checks counts as a pause of the member.
inline constexpr base::Duration kPauseMax = base::Duration::seconds(1);

// Detects pauses of this node and steps of its wall clock.
class StabilityMonitor {
 public:
  // Call several times a second. Returns false if there was a pause or a step since the last call.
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

// The stable period derived from one member's replies. Times are on the requester's clock.
class PeerStability {
 public:
  struct Answer {
    base::Instant asked;
    base::Instant answered;
    std::optional<base::Duration> stable_for;  // by the member's clock; unset: not stable
    bool has_clock_skew = false;
  };

  // Add the replies in the order in which they were sent.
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

  // The member was stable from since() to until(). since() is `never` if it is not stable.
  [[nodiscard]] base::Instant since() const { return since_; }
  [[nodiscard]] base::Instant until() const { return last_.asked; }
  // Independent of the member's clock skew.
  [[nodiscard]] bool has_no_hints(base::Instant now) const {
    return last_.stable_for.has_value() && now - last_.asked <= kPauseMax;
  }

 private:
  // A machine cannot detect that it was suspended, so its report alone does not prove the past.
  // Between two replies, its clock must have advanced as far as this node's clock.
  [[nodiscard]] bool has_run_until(base::Duration stable_for, base::Instant answered) const {
    return since_ != base::Instant::never() && last_.stable_for.has_value() &&
           stable_for - *last_.stable_for + kPauseMax >= answered - last_.asked;
  }

  base::Instant since_ = base::Instant::never();
  Answer last_;
};

}  // namespace ostraka::leaderless
