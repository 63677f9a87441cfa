// Detects whether a peer's clock runs at the same rate as the local clock, from a series of offset
// samples: two clocks with the same rate keep a constant offset.
//
// An offset is accurate to half the delay, so a verdict takes longer on a slow network. Each sample
// is compared with earlier samples, newest first, until one comparison is conclusive. That
// comparison covers the shortest interval and so reflects the current rate. A difference that
// measurement errors could explain is never conclusive.
// Threads: none; a value type. Bounds: a fixed number of samples.
#pragma once

#include "base/time.h"
#include "protocol/clock/offset_estimator.h"

#include <array>
#include <cstdint>
#include <optional>

namespace ostraka::protocol::clock {

enum class RateVerdict : std::uint8_t {
  unknown,
  within,  // within the allowed drift
  beyond,
  jumped,  // a clock was set or was suspended; earlier samples are invalid
};

class RateEstimator {
 public:
  // `now` is local time and never decreases. The verdict holds until a sample is conclusive; after
  // a jump it is unknown.
  RateVerdict add(const OffsetSample& sample, base::Instant now, std::int64_t allowed_per_mille);
  [[nodiscard]] RateVerdict verdict() const { return verdict_; }
  // How much faster the peer's clock runs, as of the last verdict.
  [[nodiscard]] std::int64_t parts_per_million() const { return parts_per_million_; }

 private:
  struct Point {
    OffsetSample sample;
    base::Instant at;
  };
  // Keeps the best sample of one time span for the duration of the next span.
  struct Level {
    std::optional<Point> kept;
    std::optional<Point> best;
    base::Instant began;
  };
  static constexpr std::size_t kLevels = 6;

  [[nodiscard]] std::optional<RateVerdict> compare(const Point& earlier, const Point& later,
                                                   std::int64_t allowed_per_mille);
  void keep(const Point& point);

  std::optional<Point> last_;
  std::array<Level, kLevels> levels_;
  std::int64_t parts_per_million_ = 0;
  RateVerdict verdict_ = RateVerdict::unknown;
};

}  // namespace ostraka::protocol::clock
