#include "gateway/resp/scan/part_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::ScanMode;
using ::testing::ElementsAre;

constexpr std::uint64_t kPlannedGb = std::uint64_t{1} << 30;

// The page ends where its last sample ends.
void give_sizes(PartPlanner& planner, ScanMode asked, const std::vector<codec::ScanSample>& samples,
                double time_used = 0) {
  ASSERT_FALSE(planner.is_done());
  EXPECT_EQ(planner.next_step().mode, asked);
  planner.add({.is_last = samples.back().end.empty(), .position = samples.back().end}, samples,
              time_used);
}

TEST(PartPlanner, DividesALargeKeyspaceByEstimatesWithoutReadingIt) {
  PartPlanner planner(2, {});
  give_sizes(planner, ScanMode::estimated, {{"", 4 * kPlannedGb}});
  give_sizes(planner, ScanMode::estimated, {{"a", kPlannedGb}, {"b", kPlannedGb}});
  EXPECT_EQ(planner.next_step().position, "b");
  give_sizes(planner, ScanMode::estimated, {{"c", kPlannedGb}, {"", kPlannedGb}});
  EXPECT_THAT(planner.bounds(), ElementsAre("b"));
}

TEST(PartPlanner, UsesEstimatesIfReadingTakesTooLong) {
  PartPlanner planner(2, {});
  give_sizes(planner, ScanMode::estimated, {{"", 1000}});
  give_sizes(planner, ScanMode::measured, {{"a", 100}, {"b", 100}}, 0.6);
  EXPECT_EQ(planner.next_step().position, "");
  give_sizes(planner, ScanMode::estimated, {{"m", 500}, {"", 500}}, 0.6);
  EXPECT_THAT(planner.bounds(), ElementsAre("m"));
}

TEST(PartPlanner, KeepsAnIncompleteMeasurementIfNothingIsFlushed) {
  PartPlanner planner(2, {});
  give_sizes(planner, ScanMode::estimated, {{"", 0}});
  give_sizes(planner, ScanMode::measured, {{"a", 100}, {"b", 100}}, 0.6);
  EXPECT_THAT(planner.bounds(), ElementsAre("a"));
}

TEST(PartPlanner, FallsBackToShardBoundsWhenTimeRunsOut) {
  PartPlanner planner(3, {"e", "", "a", "b", "c", "d", "b"});
  give_sizes(planner, ScanMode::estimated, {{"a", kPlannedGb}}, 0.3);
  give_sizes(planner, ScanMode::estimated, {{"A", kPlannedGb / 2}}, 0.8);
  EXPECT_THAT(planner.bounds(), ElementsAre("b", "d"));
}

TEST(PartPlanner, NeverUsesTheEndOfTheKeyspaceAsABound) {
  PartPlanner planner(3, {});
  give_sizes(planner, ScanMode::estimated, {{"", 0}});
  give_sizes(planner, ScanMode::measured, {{"", 40}});
  EXPECT_THAT(planner.bounds(), ElementsAre(std::string(1, '\0'), std::string(1, '\0')));
}

}  // namespace
}  // namespace ostraka::gateway::resp
