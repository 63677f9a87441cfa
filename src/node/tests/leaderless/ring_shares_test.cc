// Tests the shares of a leaderless ring on whole nodes, before and after cluster version 6.
#include "node/tests/fixtures/leaderless_world_test.h"
#include "routing/leaderless/membership/layout.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

class RingShares : public LeaderlessWorldTest {
 protected:
  nlohmann::json ring_of(const std::string& keyspace) {
    const std::string answer = post(0, "keyspace/show", R"({"name":")" + keyspace + R"("})");
    const auto view = nlohmann::json::parse(answer.substr(answer.find('{')), nullptr, false);
    return view.value("ring", nlohmann::json::object());
  }
  std::vector<double> column_of(const std::string& keyspace, const char* field) {
    std::vector<double> values;
    for (const nlohmann::json& node : ring_of(keyspace).value("nodes", nlohmann::json::array())) {
      values.push_back(node.at(field).get<double>());
    }
    return values;
  }
};

TEST_F(RingShares, AreEqualAfterAJoin) {
  begin(3);
  EXPECT_THAT(column_of("carts", "partitions"), ::testing::ElementsAre(1024, 1024, 1024));
  ASSERT_EQ(say(0, "SET k v"), "OK");
  join(3);
  EXPECT_TRUE(run_until([this] { return column_of("carts", "share") == std::vector(4, 0.25); }))
      << ring_of("carts");
  EXPECT_EQ(say(client_of(3), "GET k"), "v");
}

TEST_F(RingShares, AKeyspaceFromBeforeVersionSixKeepsItsPlacement) {
  for (std::size_t i = 0; i < 3; ++i) {
    Options options = member();
    options.version_known = model::ClusterVersion(5);
    start(i, std::move(options));
  }
  const std::string fields =
      R"(,"replication":"leaderless","replicas":1,"read_quorum":1,"write_quorum":1)";
  create(R"("name":"old","database":20)" + fields);
  const std::vector<double> before = column_of("old", "partitions");
  ASSERT_EQ(before.size(), 3U);
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    Options options = member();
    options.raise_version_after = Duration();
    start(i, std::move(options));
  }
  ASSERT_TRUE(run_until([this] {
    return leader().has_value() &&
           replica(*leader())->cluster_version() >= leaderless::kClusterVersionBalancedRings;
  }));
  create(R"("name":"new","database":21)" + fields);
  EXPECT_EQ(ring_of("old").at("balanced"), false);
  EXPECT_EQ(column_of("old", "partitions"), before);
  EXPECT_EQ(ring_of("new").at("balanced"), true);
  EXPECT_THAT(column_of("new", "partitions"), ::testing::UnorderedElementsAre(341, 341, 342));
}

}  // namespace
}  // namespace ostraka::node::testing
