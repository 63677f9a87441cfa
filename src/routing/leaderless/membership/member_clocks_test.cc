// Tests the loss window that is computed from clock readings.
#include "routing/leaderless/membership/member_clocks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <limits>

namespace ostraka::leaderless {
namespace {

class LeaderlessClocks : public ::testing::Test {
 protected:
  static constexpr std::int64_t kWallMs = 1'000'000;  // a correct clock's reading at instant 0
  static constexpr std::int64_t kRoundingMs = 2;

  static base::Instant at(std::int64_t ms) {
    return base::Instant() + base::Duration::milliseconds(ms);
  }
  void measure(std::uint32_t node, std::int64_t ahead_ms, std::int64_t round_trip_ms = 0) {
    clocks_.add(model::NodeId(node), {.wall_ms = kWallMs + ahead_ms}, at(-round_trip_ms), at(0));
  }
  [[nodiscard]] LossWindow window_at(std::int64_t ms, std::int64_t own_ahead_ms = 0) const {
    return clocks_.window({.wall_ms = kWallMs + ms + own_ahead_ms},
                          std::array{model::NodeId(2), model::NodeId(3)}, at(ms));
  }

  MemberClocks clocks_;
};

TEST_F(LeaderlessClocks, TheWindowReachesFromTheSlowestToTheFastestMember) {
  measure(2, 300);
  measure(3, -200);
  measure(4, 9'000);  // a removed member
  EXPECT_EQ(window_at(0).ms, 500 + kRoundingMs);
  EXPECT_EQ(window_at(5'000).ms, 500 + kRoundingMs);
  EXPECT_EQ(window_at(5'000, -700).ms, 1'000 + kRoundingMs);
  measure(2, 0);
  EXPECT_EQ(window_at(0).ms, 200 + kRoundingMs);
}

TEST_F(LeaderlessClocks, ASlowAnswerWidensIt) {
  measure(2, 0, 40);
  EXPECT_EQ(window_at(0).ms, 40 + kRoundingMs);
}

TEST_F(LeaderlessClocks, TimestampsAheadOfAllClocksCountUntilTheClocksHavePassedThem) {
  clocks_.add(model::NodeId(2), {.wall_ms = kWallMs, .last = (kWallMs + 900) * kTimestampsPerMs},
              at(0), at(0));
  EXPECT_EQ(window_at(0).ms, 901);
  EXPECT_EQ(window_at(600).ms, 301);
  EXPECT_EQ(window_at(1'000).ms, kRoundingMs);
}

TEST_F(LeaderlessClocks, WhoWasNotReadLatelyIsNamedAndCountsAsItWas) {
  measure(2, 300);
  EXPECT_THAT(window_at(0).unmeasured, ::testing::ElementsAre(model::NodeId(3)));
  const LossWindow later = window_at(MemberClocks::kRecentWindow.as_milliseconds() + 1);
  EXPECT_EQ(later.unmeasured.size(), 2U);
  EXPECT_EQ(later.ms, 300 + kRoundingMs);
}

TEST_F(LeaderlessClocks, NoReadingMakesItOverflow) {
  using Limits = std::numeric_limits<std::int64_t>;
  clocks_.add(model::NodeId(2), {.wall_ms = Limits::max(), .last = ~HlcTimestamp{0}}, at(0), at(0));
  clocks_.add(model::NodeId(3), {.wall_ms = Limits::min()}, at(0), at(0));
  EXPECT_GT(window_at(1'000).ms, std::int64_t{1} << 50);
}

}  // namespace
}  // namespace ostraka::leaderless
