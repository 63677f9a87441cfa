// Tests how stable periods are derived from self-checks and from members' replies.
#include "routing/leaderless/repair/stable_period.h"

#include "routing/leaderless/membership/report.h"
#include "routing/leaderless/service.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace ostraka::leaderless {
namespace {

base::Instant second(std::int64_t count) {
  return base::Instant() + base::Duration::seconds(count);
}

PeerStability::Answer stable(std::int64_t asked, std::int64_t answered, std::int64_t stable_for) {
  return {second(asked), second(answered), base::Duration::seconds(stable_for)};
}

TEST(PeerStability, TwoAnswersCoverTheTimeBetweenThemAndNoMore) {
  PeerStability witness;
  witness.add(stable(100, 100, 90));
  witness.add(stable(130, 131, 120));
  EXPECT_EQ(witness.since(), second(100));
  EXPECT_EQ(witness.until(), second(130));
}

TEST(PeerStability, AHintThatCameAndWentBetweenTwoPingsIsDetected) {
  PeerStability witness;
  witness.add(stable(100, 100, 90));
  witness.add(stable(130, 130, 25));
  EXPECT_EQ(witness.since(), second(130));
  witness.add({second(131), second(131), std::nullopt});
  EXPECT_EQ(witness.since(), base::Instant::never());
  EXPECT_FALSE(witness.has_no_hints(second(131)));
}

TEST(PeerStability, AMachineThatWasSuspendedIsNotTrusted) {
  for (const std::int64_t asked : {101, 160}) {  // whether or not the ping waited for the member
    PeerStability witness;
    witness.add(stable(100, 100, 90));
    witness.add(stable(asked, 160, 91));
    witness.add(stable(161, 161, 92));
    EXPECT_GE(witness.since(), second(160));
  }
}

TEST(PeerStability, ClockSkewEndsTheStablePeriodButHidesNoHints) {
  PeerStability witness;
  PeerStability::Answer answer = stable(100, 100, 90);
  answer.has_clock_skew = true;
  witness.add(answer);
  EXPECT_EQ(witness.since(), base::Instant::never());
  EXPECT_TRUE(witness.has_no_hints(second(101)));
  EXPECT_FALSE(witness.has_no_hints(second(102)));
}

TEST(StabilityMonitor, EndsWithAPauseOrAStepOfTheWallClock) {
  StabilityMonitor steadiness;
  EXPECT_FALSE(steadiness.tick(second(1), 1'000));
  EXPECT_TRUE(steadiness.tick(second(2), 2'000));
  EXPECT_FALSE(steadiness.has_checked_recently(second(4)));
  EXPECT_FALSE(steadiness.tick(second(4), 4'000));
  EXPECT_FALSE(steadiness.tick(second(5), 1'000));
  EXPECT_TRUE(steadiness.tick(second(6), 2'000));
}

TEST(Reports, OfAllKeyspacesFitIntoOneValue) {
  Reports reports;
  for (std::uint32_t i = 0; i < kKeyspacesMax; ++i) {
    reports[model::KeyspaceId(~i)] = {~std::uint64_t{0}, i % 2 == 0, i % 3 == 0, i % 5 == 0};
  }
  EXPECT_EQ(parse_reports(encode(reports)), reports);
  EXPECT_EQ(parse_reports(encode(reports) + "x"), Reports());
}

}  // namespace
}  // namespace ostraka::leaderless
