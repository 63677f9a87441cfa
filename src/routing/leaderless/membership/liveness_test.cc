// Tests the local failure detector.
#include "routing/leaderless/membership/liveness.h"

#include <gtest/gtest.h>

#include <cstddef>

namespace ostraka::leaderless {
namespace {

class LivenessTest : public ::testing::Test {
 protected:
  static constexpr model::NodeId kPeer{2};

  LivenessTest() { liveness_.on_connection(kPeer, true); }
  std::size_t pings_in(unsigned looks) {
    std::size_t pings = 0;
    for (; looks > 0; --looks) {
      pings += liveness_.tick().size();
    }
    return pings;
  }

  Liveness liveness_{model::NodeId(1)};
};

TEST_F(LivenessTest, WhoOwesNothingIsNotPingedAndIsLiveUntilItsConnectionBreaks) {
  liveness_.on_asked(kPeer);
  liveness_.on_answered(kPeer);
  EXPECT_EQ(pings_in(100), 0U);
  EXPECT_TRUE(liveness_.is_live(kPeer));
  liveness_.on_connection(kPeer, false);
  EXPECT_FALSE(liveness_.is_live(kPeer));
}

TEST_F(LivenessTest, WhoLeavesOneQuestionOpenIsPingedAndThenPassedOver) {
  liveness_.on_asked(kPeer);
  liveness_.on_asked(kPeer);
  liveness_.on_answered(kPeer);
  EXPECT_EQ(pings_in(Liveness::kSilentTicksMax), 4U);
  EXPECT_TRUE(liveness_.is_live(kPeer));
  EXPECT_EQ(pings_in(Liveness::kSuspicionTicks), 1U);
  EXPECT_FALSE(liveness_.is_live(kPeer));
  liveness_.on_ack(kPeer);
  EXPECT_EQ(pings_in(100), 0U);
  EXPECT_TRUE(liveness_.is_live(kPeer));
}

TEST_F(LivenessTest, ASuspicionIsCheckedAtOnceButNotTrusted) {
  liveness_.on_suspected(kPeer);
  EXPECT_EQ(pings_in(1), 1U);
  EXPECT_TRUE(liveness_.is_live(kPeer));
}

}  // namespace
}  // namespace ostraka::leaderless
