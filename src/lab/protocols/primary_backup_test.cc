// Tests the statements and suggested experiments of the primary-backup and chain pages.
#include "lab/protocols/story_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::lab {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Story backups(const char* scenario, std::vector<std::pair<std::string, std::string>> set = {},
              std::vector<std::string> interventions = {}) {
  return Story({"primary_backup", scenario, 1, std::move(set), std::move(interventions)});
}

Story chain_of(const char* scenario, std::vector<std::string> interventions = {}) {
  return Story({"chain", scenario, 1, {}, std::move(interventions)});
}

// In true time.
std::int64_t second_write_ms(const Story& story) {
  return (outputs_of(story.record, "acknowledged").at(1)->at - base::Instant()).as_milliseconds();
}

TEST(PrimaryBackupLesson, ModesDifferInWhenAWriteWithoutTheBackupIsAnswered) {
  constexpr std::int64_t kAsked = 425;
  constexpr std::int64_t kBackupReturns = 1850;
  EXPECT_LT(second_write_ms(backups("performance")), kAsked + 50);
  EXPECT_GT(second_write_ms(backups("protection")), kBackupReturns);
  const Story alone = backups("availability");
  EXPECT_GT(second_write_ms(alone), kAsked + 900);
  EXPECT_LT(second_write_ms(alone), kBackupReturns);
  EXPECT_THAT(alone.told("appoints"), ElementsAre("directory: records n1 alone in epoch 1",
                                                  "directory: records n1 with n2 in epoch 1"));
}

TEST(PrimaryBackupLesson, PerformanceReportsWhatItLostAndTakesTheOldPrimaryBack) {
  const Story story = backups("performance_loses");
  EXPECT_EQ(story.sentence_on("no_lost_write"),
            "c1 got an acknowledgement in epoch 1 for y; n2 leads epoch 2 without that write");
  EXPECT_THAT(story.told("lost"), ElementsAre("n1: reports [y] as lost, and deletes its replica"));
  EXPECT_EQ(story.told("appoints").back(), "directory: records n2 with n1 in epoch 2");
  EXPECT_THAT(backups("performance_loses", {{"mode", "availability"}}).complaints(), IsEmpty());
}

TEST(PrimaryBackupLesson, OnlyTheLonePrimaryMayGoOn) {
  EXPECT_THAT(backups("availability_stalls", {}, {"restart n1 at 2600ms"}).complaints(), IsEmpty());
  EXPECT_THAT(backups("availability_stalls", {{"bug", "anybody_takes_over"}}).complaints(),
              Contains("no_lost_write violated"));
}

TEST(PrimaryBackupLesson, OfTwoRivalsTheFirstAtTheDirectoryWins) {
  const Story story = backups("split_brain");
  EXPECT_THAT(story.links("ask", "n1 alone"), Contains("n1.directory"));
  EXPECT_EQ(story.told("appoints").front(), "directory: records n2 with n1 in epoch 2");
  const Story turned = backups("split_brain", {}, {"delay n2.directory.ask.1 100ms"});
  EXPECT_EQ(turned.told("appoints").front(), "directory: records n1 alone in epoch 1");
  EXPECT_THAT(turned.complaints(), IsEmpty());
}

TEST(PrimaryBackupLesson, RefusesWhatTheProductRefuses) {
  const auto refusal = [](std::vector<std::pair<std::string, std::string>> set) {
    return all_protocols().run({"primary_backup", "protection", 1, std::move(set)}).error().context;
  };
  EXPECT_THAT(refusal({{"sync", "2"}}), HasSubstr("one of the 2 nodes is the primary"));
  EXPECT_THAT(refusal({{"sync", "1"}, {"mode", "performance"}}), HasSubstr("wait for no backup"));
}

TEST(ChainLesson, WritesPassEveryLinkAndTheTailAnswers) {
  const Story story = chain_of("writes");
  EXPECT_THAT(story.links("append", "[x]"), ElementsAre("n1.n2", "n2.n3"));
  EXPECT_THAT(story.links("done", "number=1"), ElementsAre("n3.c1", "n1.c1"));
  EXPECT_THAT(story.links("state", ""), ElementsAre("n3.c1"));
}

TEST(ChainLesson, ClosesAroundEachLink) {
  EXPECT_THAT(chain_of("lost_head").told("appoints"),
              ElementsAre("directory: records n2 → n3 in epoch 2"));
  EXPECT_THAT(chain_of("lost_head").links("done", "number=2"), ElementsAre("n3.c1"));
  EXPECT_THAT(chain_of("lost_middle").told("appoints"),
              ElementsAre("directory: records n1 → n3 in epoch 1"));
  EXPECT_THAT(chain_of("lost_tail").told("appoints"),
              ElementsAre("directory: records n1 → n2 in epoch 1"));
  EXPECT_THAT(chain_of("no_directory", {"restart directory at 1200ms"}).complaints(), IsEmpty());
}

// If the client reused request numbers, y would be deduplicated as x and never applied.
TEST(ChainLesson, TakesWritesOfAClientThatHasRestarted) {
  const Story story = chain_of("new_tail", {"crash c1 at 400ms", "restart c1 at 600ms"});
  EXPECT_THAT(story.told("read"), ElementsAre("c1: reads [x, y, z]"));
}

TEST(ChainLesson, GrowsAtItsTail) {
  const Story story = chain_of("new_tail");
  EXPECT_EQ(story.told("appoints").back(), "directory: records n1 → n3 → n2 in epoch 1");
  EXPECT_THAT(story.links("append", "[z]"), ElementsAre("n1.n3", "n3.n2"));
  EXPECT_THAT(story.links("state", ""), ElementsAre("n2.c1"));
}

}  // namespace
}  // namespace ostraka::lab
