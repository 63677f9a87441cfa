#include "replication/replica/clock/suspend_detector.h"

namespace ostraka::replica {
namespace {

// Wall clocks are read in milliseconds.
constexpr base::Duration kRounding = base::Duration::microseconds(1500);
// The relative drift of the two clocks that the lease allows for.
constexpr std::int64_t kDriftPerMille = 10;

}  // namespace

SuspendDetector::Distance SuspendDetector::distance(const ClockSample& sample) {
  return {.ahead = base::Duration::milliseconds(sample.wall.as_milliseconds()) -
                   base::Duration::nanoseconds(sample.now.as_nanoseconds()),
          .at = sample.now};
}

bool SuspendDetector::shows_gap(const ClockSample& sample) const {
  const Distance now = distance(sample);
  const auto is_gap = [&now](const std::optional<Distance>& earlier) {
    return earlier &&
           now.ahead - earlier->ahead > kRounding + (now.at - earlier->at) / 1000 * kDriftPerMille;
  };
  return is_gap(least_) || is_gap(before_);
}

void SuspendDetector::note(const ClockSample& sample) {
  const Distance now = distance(sample);
  if (!least_ || now.ahead < least_->ahead) {
    least_ = now;
  }
  if (sample.now - window_began_ >= lease_) {
    before_ = least_;
    least_ = now;
    window_began_ = sample.now;
  }
}

void SuspendDetector::note_gap(const ClockSample& sample) {
  least_ = distance(sample);
  before_.reset();
  window_began_ = sample.now;
  steady_from_ = sample.now + lease_;
}

}  // namespace ostraka::replica
