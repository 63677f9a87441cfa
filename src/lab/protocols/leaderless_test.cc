// Tests the statements and suggested experiments of docs/lab/leaderless.md.
#include "lab/protocols/story_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::lab {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

Story carts(const char* scenario, std::vector<std::pair<std::string, std::string>> set = {},
            std::vector<std::string> interventions = {}) {
  return Story({"leaderless", scenario, 1, std::move(set), std::move(interventions)});
}

TEST(LeaderlessLesson, AnUpdateIsLostOnlyWhereQuorumsDoNotOverlap) {
  const Story lost = carts("lost_update");
  EXPECT_THAT(lost.sentence_on("no_lost_write"),
              testing::StartsWith("c1 got an acknowledgement for milk, but no node has it"));
  EXPECT_EQ(lost.told("read").back(), "c1: reads eggs");
  EXPECT_EQ(carts("overlap").told("read").back(), "c1: reads eggs+milk");
  EXPECT_THAT(carts("lost_update", {{"read", "3"}}).complaints(), IsEmpty());
  EXPECT_THAT(carts("lost_update", {{"conflict", "siblings"}, {"context", "1"}}).complaints(),
              ElementsAre("fresh_reads violated", "converges open"));
}

TEST(LeaderlessLesson, OverlappingQuorumsMakeNoTransaction) {
  EXPECT_THAT(carts("overlap", {{"time_limit", "2500"}}, {"delay c1.n1.set.1 300ms"}).complaints(),
              Contains("no_lost_write violated"));
}

TEST(LeaderlessLesson, SiblingsAreBornAndResolvedByAContext) {
  EXPECT_THAT(carts("siblings").told("read"),
              ElementsAre("c1: reads nothing", "c2: reads nothing",
                          "c1: reads siblings eggs | milk", "c2: reads bread+eggs+milk"));
  EXPECT_THAT(carts("siblings", {{"context", "0"}}).complaints(),
              Contains("no_lost_write violated"));
}

TEST(LeaderlessLesson, TheClockThatIsAheadWins) {
  EXPECT_THAT(carts("clock_skew").told("read"), ElementsAre("c2: reads tea"));
  const Story exact = carts("clock_skew", {{"skew", "0"}});
  EXPECT_THAT(exact.told("read"), ElementsAre("c2: reads coffee"));
  EXPECT_THAT(exact.complaints(), IsEmpty());
  EXPECT_THAT(carts("clock_skew", {{"conflict", "siblings"}}).told("holds"),
              Contains("n3: has siblings tea | coffee"));
}

TEST(LeaderlessLesson, AReadMissesASloppyWriteUntilItsHandOff) {
  const Story story = carts("sloppy_quorum");
  EXPECT_THAT(story.links("done", "stand_ins=2"), ElementsAre("n4.c2"));
  EXPECT_THAT(story.told("read"), ElementsAre("c1: reads nothing", "c1: reads milk"));
  EXPECT_THAT(story.links("hand_off", "milk"), Contains("n4.n1"));
  EXPECT_THAT(story.told("holds"), Contains("n4: deletes the hint after the handoff"));
  EXPECT_THAT(carts("strict_quorum").told("holds"), IsEmpty());
}

TEST(LeaderlessLesson, AnUnreadReplicaIsRepairedOnlyByAntiEntropy) {
  EXPECT_THAT(carts("anti_entropy").links("tree_records", "milk"),
              ElementsAre(testing::EndsWith(".n3")));
  EXPECT_THAT(carts("anti_entropy", {{"repair", "60000"}}).complaints(),
              ElementsAre("converges open"));
}

TEST(LeaderlessLesson, ANodeThatOwnsNothingPassesRequestsOn) {
  const Story story = carts("overlap", {{"replicas", "2"}});
  EXPECT_THAT(story.links("forward", ""), ElementsAre("n3.n1", "n3.n1"));
  EXPECT_THAT(story.complaints(), IsEmpty());
}

TEST(LeaderlessLesson, ANodeComesBackWithWhatItsDiskHad) {
  const Story story = carts("quorums", {{"read", "1"}, {"repair", "60000"}},
                            {"partition n3|n1,n2 at 700ms until 2s"});
  EXPECT_EQ(story.told("read").back(), "c1: reads milk");
}

TEST(LeaderlessLesson, RefusesMoreReplicasThanThereAre) {
  EXPECT_EQ(all_protocols().run({"leaderless", "", 1, {{"write", "4"}}}).error().context,
            "write is 4, but replicas only 3");
}

}  // namespace
}  // namespace ostraka::lab
