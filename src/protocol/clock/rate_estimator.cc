#include "protocol/clock/rate_estimator.h"

#include <algorithm>

namespace ostraka::protocol::clock {

using base::Duration;
using base::Instant;

namespace {

// The shortest span. Each further span is four times as long, up to 51 seconds. Ruling out a drift
// of 2 % takes fifty round trips, which is 15 seconds between continents.
constexpr Duration kFirstSpan = Duration::milliseconds(50);
constexpr std::int64_t kSpanGrowth = 4;
// A change of offset above this fraction of the elapsed time is a jump, not drift.
constexpr std::int64_t kJumpPerMille = 500;
constexpr std::int64_t kMillion = 1'000'000;

Duration size_of(Duration duration) { return std::max(duration, Duration() - duration); }

}  // namespace

RateVerdict RateEstimator::add(const OffsetSample& sample, Instant now,
                               std::int64_t allowed_per_mille) {
  const Point point{sample, now};
  std::optional<RateVerdict> decided;
  if (last_) {
    decided = compare(*last_, point, allowed_per_mille);
  }
  for (std::size_t i = 0; i < kLevels && !decided; ++i) {
    if (levels_.at(i).kept) {
      decided = compare(*levels_.at(i).kept, point, allowed_per_mille);
    }
  }
  if (decided == RateVerdict::jumped) {
    *this = RateEstimator();
  } else {
    verdict_ = decided.value_or(verdict_);
  }
  keep(point);
  return decided.value_or(verdict_);
}

std::optional<RateVerdict> RateEstimator::compare(const Point& earlier, const Point& later,
                                                  std::int64_t allowed_per_mille) {
  const Duration passed = later.at - earlier.at;
  const Duration moved = later.sample.offset - earlier.sample.offset;
  const Duration error = later.sample.error() + earlier.sample.error();
  const Duration allowed = passed / 1000 * allowed_per_mille;
  if (passed <= Duration()) {
    return std::nullopt;
  }
  if (size_of(moved) > passed / 1000 * kJumpPerMille + error) {
    return RateVerdict::jumped;
  }
  const bool beyond = size_of(moved) > allowed + error;
  if (!beyond && size_of(moved) + error > allowed) {
    return std::nullopt;
  }
  parts_per_million_ = moved.as_nanoseconds() /
                       std::max<std::int64_t>(passed.as_microseconds(), 1) * (kMillion / 1000);
  return beyond ? RateVerdict::beyond : RateVerdict::within;
}

void RateEstimator::keep(const Point& point) {
  last_ = point;
  Duration span = kFirstSpan;
  for (Level& level : levels_) {
    if (level.best && point.at - level.began >= span) {
      level.kept = level.best;
      level.best.reset();
    }
    if (!level.kept) {
      level.kept = point;  // so that the first verdict does not wait for the end of a long span
    }
    if (!level.best) {
      level.began = point.at;
      level.best = point;
    } else if (point.sample.delay <= level.best->sample.delay) {
      level.best = point;
    }
    span = span * kSpanGrowth;
  }
}

}  // namespace ostraka::protocol::clock
