// Tests of when a node trusts its wall clock, and which time it uses otherwise.
#include "replication/replica/clock/clock_fence.h"

#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <limits>
#include <map>

namespace ostraka::replica::testing {
namespace {

using base::Duration;

constexpr std::int64_t kHourMs = 3'600'000;

class ClockFenceTest : public ::testing::Test {
 protected:
  // This node is the first member. All others are reachable and have correct clocks.
  void form(std::uint32_t nodes) {
    for (std::uint32_t id = 1; id <= nodes; ++id) {
      members.emplace_back().id = model::NodeId(id);
      others_ahead_ms[id] = 0;
    }
  }
  [[nodiscard]] std::int64_t true_ms() const {
    return right_clock.wall(scheduler.now()).as_milliseconds();
  }
  std::int64_t error_ms() { return fence.wall().as_milliseconds() - true_ms(); }
  void step(std::int64_t ms) { clock.jump_wall(Duration::milliseconds(ms)); }
  void pass_unanswered(std::int64_t ms) {
    scheduler.run_until(scheduler.now() + Duration::milliseconds(ms));
  }
  void answer() {
    for (const auto& [to, body] : std::exchange(link.requests, {})) {
      if (const auto other = others_ahead_ms.find(to.value()); other != others_ahead_ms.end()) {
        fence.on_clock(to, decode_read_index_request(body)->ticket,
                       base::WallTime::from_milliseconds(true_ms() + other->second));
      }
    }
  }
  void pass(std::int64_t ms) {
    for (std::int64_t i = 0; i < ms; ++i) {
      pass_unanswered(1);
      answer();
    }
  }
  void begin(std::uint32_t nodes) {
    form(nodes);
    static_cast<void>(fence.wall());
    pass(5);
  }
  [[nodiscard]] ClockTrust trust() const { return fence.status().trust; }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimClock right_clock;
  sim_ports::SimExecutor executor{scheduler, clock, 1};
  TestPeers link;
  std::vector<model::Member> members;
  std::map<std::uint32_t, std::int64_t> others_ahead_ms;  // of the nodes that answer
  ClockFence fence{{model::NodeId(1), executor, link, members}, Duration::milliseconds(500)};
};

TEST_F(ClockFenceTest, NobodyIsAskedUntilTheTimeIsWantedAndThenEightOnceASecond) {
  form(30);
  pass_unanswered(5000);
  EXPECT_TRUE(link.requests.empty());
  EXPECT_EQ(error_ms(), 0);
  EXPECT_TRUE(fence.is_check_pending());
  pass(100);
  EXPECT_EQ(trust(), ClockTrust::trusted);
  EXPECT_FALSE(fence.is_check_pending());
  pass_unanswered(2000);
  EXPECT_EQ(link.requests.size(), 16U);
}

TEST_F(ClockFenceTest, AStepIsNeverFollowedAloneAndTheClockIsUsedAgainWhenItIsRight) {
  begin(3);
  for (const std::int64_t by : {kHourMs, -kHourMs, std::int64_t{600}}) {
    step(by);
    EXPECT_NEAR(static_cast<double>(error_ms()), 0, 2);
    EXPECT_TRUE(fence.is_check_pending());
    pass(5);
    EXPECT_EQ(trust(), ClockTrust::fenced);
    EXPECT_NEAR(static_cast<double>(error_ms()), 0, 2);
    EXPECT_NEAR(static_cast<double>(fence.status().correction_ms + by), 0, 2);
    step(-by);
    pass(1100);
    EXPECT_EQ(trust(), ClockTrust::trusted);
    EXPECT_EQ(error_ms(), 0);
  }
}

TEST_F(ClockFenceTest, AStepOfAMajorityIsFollowed) {
  begin(3);
  step(kHourMs);
  others_ahead_ms[2] = kHourMs;
  pass(1100);
  EXPECT_EQ(trust(), ClockTrust::trusted);
  EXPECT_EQ(error_ms(), kHourMs);
}

TEST_F(ClockFenceTest, AClockThatIsWrongFromTheStartGetsTheMiddleOne) {
  step(kHourMs);
  form(5);
  others_ahead_ms = {{2, -kHourMs}, {3, -100}, {4, 0}, {5, 100}};
  static_cast<void>(fence.wall());
  pass(5);
  EXPECT_EQ(trust(), ClockTrust::fenced);
  EXPECT_NEAR(static_cast<double>(error_ms()), 0, 4);
}

TEST_F(ClockFenceTest, ADriftIsEndedAtTheBound) {
  begin(3);
  for (int second = 0; second < 30; ++second) {
    step(50);
    pass(1000);
    EXPECT_LT(error_ms(), 560);
  }
  EXPECT_EQ(trust(), ClockTrust::fenced);
  EXPECT_LT(error_ms(), 60);
}

TEST_F(ClockFenceTest, WithoutAMajorityTheTimeRunsOnAsBeforeTheStep) {
  begin(5);
  others_ahead_ms = {{2, kHourMs}};
  step(kHourMs);
  pass(10'000);
  EXPECT_EQ(trust(), ClockTrust::suspect);
  EXPECT_FALSE(fence.is_check_pending());
  EXPECT_NEAR(static_cast<double>(error_ms()), 0, 2);
}

TEST_F(ClockFenceTest, AMinorityFencesNobodyWhateverItSays) {
  begin(5);
  others_ahead_ms = {{2, kHourMs}, {3, kHourMs}};
  pass(5000);
  fence.on_clock(model::NodeId(4), std::numeric_limits<std::uint64_t>::max(), base::WallTime());
  EXPECT_EQ(trust(), ClockTrust::trusted);
  EXPECT_EQ(error_ms(), 0);
}

TEST_F(ClockFenceTest, SlowAnswersSayNothing) {
  begin(3);
  for (int round = 0; round < 3; ++round) {
    pass_unanswered(4000);
    link.requests.resize(2);  // the oldest
    answer();
    EXPECT_EQ(trust(), ClockTrust::trusted);
  }
}

TEST_F(ClockFenceTest, ASlowAnswerDoesNotMoveTheTimeOfAFencedNode) {
  begin(3);
  step(kHourMs);
  EXPECT_EQ(error_ms(), 0);
  pass(50);
  pass_unanswered(1400);
  answer();
  EXPECT_EQ(trust(), ClockTrust::fenced);
  EXPECT_EQ(error_ms(), 0);
}

TEST_F(ClockFenceTest, AClockThatIsSetRightIsUsedThoughAnswersAreTooSlowToProveIt) {
  step(kHourMs);
  form(3);
  ASSERT_EQ(error_ms(), kHourMs);
  step(-kHourMs);
  ASSERT_EQ(error_ms(), kHourMs);
  pass_unanswered(1200);
  link.requests.resize(2);  // the oldest
  answer();
  EXPECT_EQ(error_ms(), 0);
}

TEST_F(ClockFenceTest, WrongNeighboursInALargeClusterAreNoMajority) {
  form(30);
  for (std::uint32_t id = 2; id <= 9; ++id) {
    others_ahead_ms[id] = kHourMs;
  }
  static_cast<void>(fence.wall());
  pass(5);
  EXPECT_EQ(trust(), ClockTrust::trusted);
}

TEST_F(ClockFenceTest, OneOrTwoMembersFollowTheirClocks) {
  begin(2);
  step(kHourMs);
  EXPECT_EQ(error_ms(), kHourMs);
  EXPECT_FALSE(fence.is_check_pending());
}

TEST_F(ClockFenceTest, WithoutABoundNothingIsAskedOrHeld) {
  form(3);
  ClockFence open({model::NodeId(1), executor, link, members}, Duration());
  const base::WallTime before = open.wall();
  step(kHourMs);
  EXPECT_EQ(open.wall().as_milliseconds(), before.as_milliseconds() + kHourMs);
  pass_unanswered(3000);
  EXPECT_TRUE(link.requests.empty());
}

}  // namespace
}  // namespace ostraka::replica::testing
