#include "leaderless/membership/member_clocks.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <limits>

namespace ostraka::leaderless {
namespace {

// Whatever a node says, sums of them do not overflow.
constexpr HlcTimestamp kReadTimestampMax = std::numeric_limits<HlcTimestamp>::max() / 4;

// What a node's next write may get.
struct TimestampRange {
  HlcTimestamp lowest = 0;
  HlcTimestamp highest = 0;
};

// Of a reading that is between so and so old. It lacks the fraction of its millisecond.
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
  // Rounded up, and one more: within a millisecond the node decides.
  window.ms = static_cast<std::int64_t>((all.highest - all.lowest + kTimestampsPerMs - 1) /
                                        kTimestampsPerMs) +
              1;
  return window;
}

}  // namespace ostraka::leaderless
