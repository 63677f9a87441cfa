// Golden tests: the plans for the clusters in testdata. OSTRAKA_GOLDEN=update rewrites the plans;
// review the diff before committing it.
#include "cluster/placement/cluster_info_text.h"
#include "cluster/placement/overview.h"
#include "cluster/placement/placement.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace ostraka::placement {
namespace {

std::string read_file(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

class Recorded : public ::testing::TestWithParam<const char*> {};

TEST_P(Recorded, IsPlannedAsBefore) {
  const std::string path = std::string("testdata/") + GetParam();
  const auto cluster_info = parse_cluster_info(read_file(path + ".txt"));
  ASSERT_TRUE(cluster_info.has_value()) << cluster_info.error().context;
  std::string is;
  for (const Step& step : plan(*cluster_info, {.split = true, .merge = true}).steps) {
    is += to_text(step) + "\n";
  }
  for (const PlacementProblem& shortage : placement_problems(*cluster_info)) {
    is += shortage.text + "\n";
  }
  const char* mode = std::getenv("OSTRAKA_GOLDEN");  // NOLINT(concurrency-mt-unsafe)
  if (mode != nullptr && std::string(mode) == "update") {
    std::ofstream(path + ".plan") << is;
  }
  EXPECT_EQ(is, read_file(path + ".plan"));
}

INSTANTIATE_TEST_SUITE_P(, Recorded,
                         ::testing::Values("lost_nodes", "no_free_node", "node_is_back",
                                           "drained_node", "preferred_leaders", "two_zones",
                                           "large_and_small", "moved_by_hand", "full_disks",
                                           "busy_processor", "one_host", "pinned"),
                         [](const auto& info) { return std::string(info.param); });

}  // namespace
}  // namespace ostraka::placement
