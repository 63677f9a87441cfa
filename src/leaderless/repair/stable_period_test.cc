#include "leaderless/repair/stable_period.h"

#include "leaderless/membership/report.h"
#include "leaderless/service.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace ostraka::leaderless {
namespace {

base::Instant second(std::int64_t count) {
  return base::Instant() + base::Duration::seconds(count);
}

Witness::Answer calm(std::int64_t asked, std::int64_t answered, std::int64_t calm_for) {
  return {second(asked), second(answered), base::Duration::seconds(calm_for)};
}

TEST(Witness, TwoAnswersCoverTheTimeBetweenThemAndNoMore) {
  Witness witness;
  witness.add(calm(100, 100, 90));
  witness.add(calm(130, 131, 120));
  EXPECT_EQ(witness.since(), second(100));
  EXPECT_EQ(witness.until(), second(130));
}

TEST(Witness, AStrayThatCameAndWentBetweenTwoQuestionsShows) {
  Witness witness;
  witness.add(calm(100, 100, 90));
  witness.add(calm(130, 130, 25));
  EXPECT_EQ(witness.since(), second(130));
  witness.add({second(131), second(131), std::nullopt});
  EXPECT_EQ(witness.since(), base::Instant::never());
  EXPECT_FALSE(witness.has_no_strays(second(131)));
}

TEST(Witness, AMachineThatWasSuspendedIsNotBelieved) {
  for (const std::int64_t asked : {101, 160}) {  // the question has waited for it, or not
    Witness witness;
    witness.add(calm(100, 100, 90));
    witness.add(calm(asked, 160, 91));
    witness.add(calm(161, 161, 92));
    EXPECT_GE(witness.since(), second(160));
  }
}

TEST(Witness, AFarClockEndsTheCalmButHidesNoStrays) {
  Witness witness;
  Witness::Answer answer = calm(100, 100, 90);
  answer.has_far_clock = true;
  witness.add(answer);
  EXPECT_EQ(witness.since(), base::Instant::never());
  EXPECT_TRUE(witness.has_no_strays(second(101)));
  EXPECT_FALSE(witness.has_no_strays(second(102)));
}

TEST(Steadiness, EndsWithAPauseOrAStepOfTheWallClock) {
  Steadiness steadiness;
  EXPECT_FALSE(steadiness.look(second(1), 1'000));
  EXPECT_TRUE(steadiness.look(second(2), 2'000));
  EXPECT_FALSE(steadiness.has_looked_lately(second(4)));
  EXPECT_FALSE(steadiness.look(second(4), 4'000));
  EXPECT_FALSE(steadiness.look(second(5), 1'000));
  EXPECT_TRUE(steadiness.look(second(6), 2'000));
}

TEST(Reports, OfAllKeyspacesFitIntoOneValue) {
  Reports reports;
  for (std::uint32_t i = 0; i < kKeyspacesMax; ++i) {
    reports[model::KeyspaceId(~i)] = {~std::uint64_t{0}, i % 2 == 0, i % 3 == 0, i % 5 == 0};
  }
  EXPECT_EQ(reports_in(encode(reports)), reports);
  EXPECT_EQ(reports_in(encode(reports) + "x"), Reports());
}

}  // namespace
}  // namespace ostraka::leaderless
