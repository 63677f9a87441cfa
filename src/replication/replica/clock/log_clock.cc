#include "replication/replica/clock/log_clock.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <algorithm>
#include <functional>

namespace ostraka::replica {
namespace {

constexpr std::int64_t kNanosecondsPerMillisecond = 1'000'000;

base::WallTime plus(base::WallTime time, base::Duration duration) {
  return base::WallTime::from_milliseconds(time.as_milliseconds() + duration.as_milliseconds());
}

base::WallTime minus(base::WallTime time, base::Duration duration) {
  return plus(time, base::Duration() - duration);
}

}  // namespace

void LogClock::recover(base::WallTime log_time, base::Instant now) {
  last_ = std::max(last_, log_time);
  run_from(last_, now);
}

void LogClock::observe(base::WallTime log_time, base::Instant now) {
  if (!advances_clock(log_time)) {
    return;  // anchoring at this replica's own entries would let the bound creep
  }
  last_ = log_time;
  if (log_time.as_milliseconds() * kNanosecondsPerMillisecond > running(now)) {
    run_from(log_time, now);
  }
  anchored_ = true;
  // A new leader may apply older entries after confirm(). They can be `step_max_` ahead already, so
  // anchoring at them would let a fast clock add that much again, and keys would expire early.
  const base::WallTime seen = free_running_time(now);
  anchor_ = confirmed_ ? std::clamp(projected(now), minus(seen, step_max_), seen) : seen;
  anchored_at_ = now;
}

void LogClock::confirm(const WallRange& majority, base::Instant now) {
  // The quorum's answer corrects the projection in both directions, because monotonic clocks drift.
  // A former leader's entry may be `step_max_` ahead of all clocks. While answers are missing, a
  // leader with a fast clock would add that much again, and keys would expire early.
  const base::WallTime seen = confirmed_ ? projected(now) : minus(projected(now), step_max_);
  anchor_ = anchored_ ? std::clamp(seen, majority.from, majority.to) : majority.from;
  anchored_ = true;
  confirmed_ = true;
  anchored_at_ = now;
  // next() returns at least this. Entries from before an outage may still be applied, and must not
  // move the anchor back: the first writes would get their time, and their TTLs would end early.
  last_ = std::max(last_, minus(anchor_, step_max_));
  if (last_ > free_running_time(now)) {
    run_from(last_, now);
  }
}

base::WallTime LogClock::next(const ClockSample& sample) {
  if (planted(base::PlantedBug::replica_log_time_waits) && anchored_) {
    last_ = std::max(last_, std::min(sample.wall, plus(projected(sample.now), step_max_)));
    return last_;
  }
  if (anchored_) {
    const base::WallTime clocks = followed(sample);
    if (clocks.as_milliseconds() * kNanosecondsPerMillisecond >= running(sample.now)) {
      run_from(clocks, sample.now);
    }
  }
  last_ = std::max(last_, free_running_time(sample.now));
  return last_;
}

base::WallTime LogClock::estimate(const ClockSample& sample) const {
  return std::max(
      {last_, free_running_time(sample.now), anchored_ ? followed(sample) : sample.wall});
}

base::Duration LogClock::ahead_of_wall(const ClockSample& sample) const {
  return base::Duration::milliseconds(estimate(sample).as_milliseconds() -
                                      sample.wall.as_milliseconds());
}

bool LogClock::wants_quorum(const ClockSample& sample) const {
  return !anchored_ || is_beyond(sample) ||
         sample.wall < minus(projected(sample.now), step_max_ / 2);
}

base::WallTime LogClock::projected(base::Instant now) const {
  return plus(anchor_, now - anchored_at_);
}

bool LogClock::is_beyond(const ClockSample& sample) const {
  return sample.wall > plus(projected(sample.now), step_max_ / 2);
}

// A leader whose clock alone is behind trails the quorum's clocks by at most `step_max_`. An
// unconfirmed anchor may be ahead of all clocks, so it gives no lower bound.
base::WallTime LogClock::followed(const ClockSample& sample) const {
  const base::WallTime reference = projected(sample.now);
  const base::WallTime from = confirmed_ ? minus(reference, step_max_) : base::WallTime();
  return std::clamp(sample.wall, from, std::max(from, plus(reference, step_max_)));
}

std::int64_t LogClock::running(base::Instant now) const {
  const std::int64_t passed = (now - run_at_).as_nanoseconds();
  return run_from_ns_ + passed / 1000 * (1000 - kSlewPerMille);
}

base::WallTime LogClock::free_running_time(base::Instant now) const {
  return base::WallTime::from_milliseconds(running(now) / kNanosecondsPerMillisecond);
}

void LogClock::run_from(base::WallTime log_time, base::Instant now) {
  run_from_ns_ = log_time.as_milliseconds() * kNanosecondsPerMillisecond;
  run_at_ = now;
}

base::WallTime majority_time(std::span<base::WallTime> clocks) {
  OSTRAKA_ASSERT(!clocks.empty(), "a majority of an empty set");
  std::sort(clocks.begin(), clocks.end(), std::greater<>());
  return clocks[clocks.size() / 2];
}

}  // namespace ostraka::replica
