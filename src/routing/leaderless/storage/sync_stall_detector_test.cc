// Tests that a stalled disk is distinguished from a busy disk.
#include "routing/leaderless/storage/sync_stall_detector.h"

#include <gtest/gtest.h>

namespace ostraka::leaderless {
namespace {

base::Instant at_beat(std::int64_t beat) {
  return base::Instant() + base::Duration::milliseconds(100) * beat;
}

TEST(LeaderlessSyncStallDetector, ADiskThatIsAlwaysALittleBehindDoesNotHang) {
  SyncStallDetector watch;
  for (std::int64_t beat = 0; beat < 50; ++beat) {
    const auto durable = static_cast<Ticket>(beat);
    EXPECT_FALSE(watch.is_stalled(at_beat(beat), durable + 3, durable));
  }
}

TEST(LeaderlessSyncStallDetector, AHangLastsUntilWhatCameMeanwhileIsDurable) {
  SyncStallDetector watch;
  EXPECT_FALSE(watch.is_stalled(at_beat(0), 1, 0));
  EXPECT_TRUE(watch.is_stalled(at_beat(10), 2, 0));
  EXPECT_TRUE(watch.is_stalled(at_beat(400), 2, 1));
  EXPECT_FALSE(watch.is_stalled(at_beat(401), 2, 2));
  EXPECT_FALSE(watch.is_stalled(at_beat(900), 2, 2));
}

}  // namespace
}  // namespace ostraka::leaderless
