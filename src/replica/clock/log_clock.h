// The log time of a shard: the leader's wall clock as far as a quorum's clocks bear it out, and
// never back.
//
// Forwards it steps, but no further than `step_max` ahead of an anchor that moves with the
// monotonic clock: a log time that was seen at a monotonic instant, from a former leader's entries
// or from a quorum's clocks. Beyond that a quorum's clocks must agree (confirm()). After a restart
// there is no anchor: the time that passed is unknown. Backwards it never goes. Where the clocks
// are behind it, it runs on with the monotonic clock, a little slower (kSlewPerMille) until they
// have caught up: a key lives that much longer, instead of for as long as the clocks were put back.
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

// A clock reading that is known within bounds, both included.
struct WallRange {
  base::WallTime from;
  base::WallTime to;
};

class LogClock {
 public:
  // An hour is made up for in 20 hours. More would show in short deadlines, less would keep
  // absolute ones wrong for longer.
  static constexpr std::int64_t kSlewPerMille = 50;

  explicit LogClock(base::Duration step_max) : step_max_(step_max) {}

  // The log time of the recovered state.
  void recover(base::WallTime log_time, base::Instant now);
  // False: observe() would learn nothing.
  [[nodiscard]] bool advances_clock(base::WallTime log_time) const { return log_time > last_; }
  // An entry with this log time was applied; one of this replica's own says nothing new.
  void observe(base::WallTime log_time, base::Instant now);
  // A majority of the voters' clocks has reached some time within `majority`.
  void confirm(const WallRange& majority, base::Instant now);
  // For an entry that is proposed now; never falls.
  [[nodiscard]] base::WallTime next(const ClockSample& sample);
  // For a read that a leader judges now: no entry that is proposed later has an earlier one.
  [[nodiscard]] base::WallTime for_read(const ClockSample& sample) {
    return is_ready(sample) ? next(sample) : last_;
  }
  // What next() would give, near enough, on any replica.
  [[nodiscard]] base::WallTime estimate(const ClockSample& sample) const;
  // Of this node; below zero when the log time is behind it.
  [[nodiscard]] base::Duration ahead_of_wall(const ClockSample& sample) const;
  // This replica begins to lead.
  void begin_leadership() { confirmed_ = false; }
  // Commands may be stamped: no large step of the log time is to be expected. A step between a
  // session's commands would end the session as if it had been idle.
  [[nodiscard]] bool is_ready(const ClockSample& sample) const {
    return confirmed_ || (anchored_ && !is_beyond(sample));
  }
  // A quorum should be asked: the wall clock is (nearly) too far from the anchor to be followed.
  [[nodiscard]] bool wants_quorum(const ClockSample& sample) const;

 private:
  // The anchor, moved on by the monotonic clock.
  [[nodiscard]] base::WallTime projected(base::Instant now) const;
  [[nodiscard]] bool is_beyond(const ClockSample& sample) const;
  // What the clocks say, within the bounds. Requires an anchor.
  [[nodiscard]] base::WallTime followed(const ClockSample& sample) const;
  // The log time when no clock is followed, in nanoseconds: it is asked more often than it grows by
  // a millisecond.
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

// The latest time that a majority of `clocks` has reached; sorts them. Requires at least one.
[[nodiscard]] base::WallTime majority_time(std::span<base::WallTime> clocks);

}  // namespace ostraka::replica
