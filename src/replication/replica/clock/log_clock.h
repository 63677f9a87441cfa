// The log time of a shard: the leader's wall clock, as far as a quorum's clocks confirm it. It
// decides key expiry and never goes back.
//
// It may step forward, but at most `step_max` beyond an anchor. The anchor is a log time observed
// at a monotonic instant, from a former leader's entries or a quorum's clocks, and advances with
// the monotonic clock. A larger step needs confirmation by a quorum (confirm()). After a restart
// there is no anchor, because the elapsed time is unknown.
//
// If the wall clocks fall behind the log time, it slews: it advances slightly more slowly than the
// monotonic clock (kSlewPerMille) until they catch up. A key then lives that fraction longer,
// instead of by the whole amount by which the clocks were set back.
// Threads: none.
#pragma once

#include "base/time.h"

#include <cstdint>
#include <span>

namespace ostraka::replica {

// Both clocks of this node, sampled together.
struct ClockSample {
  base::Instant now;
  base::WallTime wall;
};

// A clock reading that is known to lie within inclusive bounds.
struct WallRange {
  base::WallTime from;
  base::WallTime to;
};

class LogClock {
 public:
  // Makes up one hour in 20 hours. A higher rate would distort short TTLs; a lower rate would keep
  // absolute expiry times wrong for longer.
  static constexpr std::int64_t kSlewPerMille = 50;

  explicit LogClock(base::Duration step_max) : step_max_(step_max) {}

  // The log time of the recovered state.
  void recover(base::WallTime log_time, base::Instant now);
  // False if observe() would have no effect.
  [[nodiscard]] bool advances_clock(base::WallTime log_time) const { return log_time > last_; }
  // An entry with this log time was applied. Entries that this replica stamped have no effect.
  void observe(base::WallTime log_time, base::Instant now);
  // A majority of the voters' clocks has reached some time within `majority`.
  void confirm(const WallRange& majority, base::Instant now);
  // The log time for an entry proposed now, or for a read on the leader. Never decreases.
  [[nodiscard]] base::WallTime next(const ClockSample& sample);
  // Approximates next() on any replica.
  [[nodiscard]] base::WallTime estimate(const ClockSample& sample) const;
  // Relative to this node's wall clock; negative if the log time is behind.
  [[nodiscard]] base::Duration ahead_of_wall(const ClockSample& sample) const;
  void begin_leadership() { confirmed_ = false; }
  // True if commands may be stamped, because no large step of the log time is expected. A step
  // between a session's commands would expire the session as if it had been idle.
  [[nodiscard]] bool is_ready(const ClockSample& sample) const {
    return confirmed_ || (anchored_ && !is_beyond(sample));
  }
  // True if the wall clock is (nearly) too far from the anchor to follow without a quorum.
  [[nodiscard]] bool wants_quorum(const ClockSample& sample) const;

 private:
  // The anchor, advanced by the monotonic clock.
  [[nodiscard]] base::WallTime projected(base::Instant now) const;
  [[nodiscard]] bool is_beyond(const ClockSample& sample) const;
  // The wall clock, clamped to the bounds around the anchor. Requires an anchor.
  [[nodiscard]] base::WallTime followed(const ClockSample& sample) const;
  // The slewed log time. In nanoseconds, because it is read more than once per millisecond.
  [[nodiscard]] std::int64_t running(base::Instant now) const;
  [[nodiscard]] base::WallTime free_running_time(base::Instant now) const;
  void run_from(base::WallTime log_time, base::Instant now);

  base::Duration step_max_;
  base::WallTime last_;
  std::int64_t run_from_ns_ = 0;  // log time at run_at_
  base::Instant run_at_;
  bool anchored_ = false;
  bool confirmed_ = false;  // by a quorum, under this leadership
  base::WallTime anchor_;
  base::Instant anchored_at_;
};

// The latest time that a majority of `clocks` has reached. Sorts `clocks`, which must not be empty.
[[nodiscard]] base::WallTime majority_time(std::span<base::WallTime> clocks);

}  // namespace ostraka::replica
