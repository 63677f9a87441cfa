#include "routing/leaderless/membership/member_clocks.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <limits>

namespace ostraka::leaderless {
namespace {

// Clamps remote readings so that sums cannot overflow.
constexpr HlcTimestamp kReadTimestampMax = std::numeric_limits<HlcTimestamp>::max() / 4;

// The timestamps that a node's next write may get.
struct TimestampRange {
  HlcTimestamp lowest = 0;
  HlcTimestamp highest = 0;
};

// For a reading whose age is between `least` and `most`. Readings are truncated to milliseconds.
TimestampRange timestamps_after(ClockReading reading, base::Duration least, base::Duration most) {
  const HlcTimestamp wall =
      std::min(static_cast<HlcTimestamp>(std::max<std::int64_t>(reading.wall_ms, 0)),
               kReadTimestampMax / kTimestampsPerMs) *
      kTimestampsPerMs;
  return {.lowest = wall + static_cast<HlcTimestamp>(least.as_microseconds()),
          .highest =
              std::max(wall + kTimestampsPerMs + static_cast<HlcTimestamp>(most.as_microseconds()),
                       std::min(reading.last, kReadTimestampMax))};
}

}  // namespace

LossWindow MemberClocks::window(ClockReading own, std::span<const model::NodeId> others,
                                base::Instant now) const {
  LossWindow window;
  TimestampRange all = timestamps_after(own, {}, {});
  for (const model::NodeId node : others) {
    const auto found = measured_.find(node);
    if (found == measured_.end() || now - found->second.answered > kRecentWindow) {
      window.unmeasured.push_back(node);
    }
    if (found != measured_.end()) {
      const Measured& measured = found->second;
      const TimestampRange range =
          timestamps_after(measured.reading, now - measured.answered, now - measured.asked);
      all.highest = std::max(all.highest, range.highest);
      if (!planted(base::PlantedBug::leaderless_slow_clocks_unseen)) {
        all.lowest = std::min(all.lowest, range.lowest);
      }
    }
  }
  // Rounded up, plus one: within a millisecond the node identifier breaks the tie.
  window.ms = static_cast<std::int64_t>((all.highest - all.lowest + kTimestampsPerMs - 1) /
                                        kTimestampsPerMs) +
              1;
  return window;
}

}  // namespace ostraka::leaderless
