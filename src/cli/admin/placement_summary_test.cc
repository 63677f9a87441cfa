// Tests of the placement summaries in `status` and at the end of a drain.
#include "cli/admin/placement_summary.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace ostraka::cli {
namespace {

TEST(PlacementSummary, CountsWhatIsWrongOrUnderWay) {
  EXPECT_EQ(
      placement_summary(nlohmann::ordered_json::parse(
                            R"({"shards":9,"without_leader":0,"under_replicated":3,"copying":2,)"
                            R"("shortcomings":["orders: something"]})"),
                        {}),
      "shards: 9, 3 under-replicated, 2 adding replicas\norders: something\n");
}

TEST(PlacementSummary, ExplainsWhyReplicasOfADrainedNodeStay) {
  nlohmann::ordered_json node{{"name", "n2"}};
  EXPECT_TRUE(why_replicas_stay(node).contains("of n2: they will move when a new node joins."));
  EXPECT_TRUE(why_replicas_stay(node).contains("--replicas"));
  node["no_room"] = "the disk of n4 is too full";
  EXPECT_TRUE(
      why_replicas_stay(node).contains("of n2: the disk of n4 is too full; they will move"));
}

}  // namespace
}  // namespace ostraka::cli
