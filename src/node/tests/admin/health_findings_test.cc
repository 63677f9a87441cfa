// Compares GET /admin/health with what clients experience.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <cstddef>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class HealthFindings : public LeaderlessWorldTest {
 protected:
  // Each as "KIND SUBJECT". Mere advice is left out.
  Lines findings(std::size_t index) {
    const std::string answer = ask(index, "GET", "health");
    const auto health = nlohmann::json::parse(answer.substr(answer.find("\r\n\r\n")));
    Lines found;
    for (const auto& finding : health.at("findings")) {
      if (finding.at("severity") != "info") {
        found.push_back(finding.value("kind", "") + " " + finding.value("subject", ""));
      }
    }
    EXPECT_EQ(health.at("status") == "healthy", found.empty());
    return found;
  }
  void expect_healthy() {
    const auto is_healthy = [this] {
      wait(Duration::seconds(1));
      return findings(0).empty();
    };
    EXPECT_TRUE(run_until(is_healthy, Duration::seconds(60))) << ask(0, "GET", "health");
  }
};

TEST_F(HealthFindings, AMissingReplicaDiffersFromAKeyspaceThatRefusesWrites) {
  begin(3, R"(,"read_quorum":1,"write_quorum":3)");
  create(R"("name":"orders","database":17,"shards":2)");
  create(R"("name":"audit","database":21,"replication":"primary-backup","partition":"range",)"
         R"("mode":"protection","replicas":3,"sync":2)");
  expect_healthy();
  lose_power(2);
  wait(Duration::seconds(8));

  const Lines found = findings(0);
  EXPECT_THAT(found, Contains("node_down n3"));
  EXPECT_THAT(ask(0, "GET", "health"), Not(HasSubstr("remove")));
  EXPECT_THAT(say(0, "SET k v"), StartsWith("-"));
  EXPECT_THAT(found, Contains("keyspace_unavailable carts"));
  EXPECT_THAT(pipeline(0, {"SELECT 21", "SET k v"})[1], StartsWith("-"));
  EXPECT_THAT(found, Contains("keyspace_unavailable audit"));
  EXPECT_EQ(pipeline(0, {"SELECT 17", "SET k v"})[1], "OK");
  EXPECT_THAT(found, Contains("under_replicated orders"));
  EXPECT_THAT(get(0, "/metrics"),  // the refused writes have outlasted --dead-after
              HasSubstr(R"(ostraka_health_findings{kind="node_long_down",severity="warning",)"
                        R"(subject="n3"} 1)"));
  start(2, member());
  expect_healthy();
}

TEST_F(HealthFindings, TheReportNeedsNoQuorum) {
  begin(3);
  lose_power(1);
  lose_power(2);
  wait(Duration::seconds(5));
  EXPECT_EQ(findings(0).at(0), "no_quorum ");
  start(1, member());
  start(2, member());
  expect_healthy();
}

TEST_F(HealthFindings, ACutLinkIsReportedByANodeThatReachesBothEnds) {
  begin(3);
  expect_healthy();
  fabric_.partition("n2", "n3");
  wait(Duration::seconds(8));
  EXPECT_THAT(findings(0), Contains("link_down n3"));
  fabric_.heal_all();
  expect_healthy();
}

TEST_F(HealthFindings, ADatabaseThatAnswersOomIsNotHealthy) {
  begin(3);
  ASSERT_EQ(pipeline(0, {"SELECT 0", "CONFIG SET maxmemory 2000"})[1], "OK");
  int keys = 0;
  ASSERT_TRUE(run_until([&] {
    return say(0, "SET k" + std::to_string(++keys) + " " + std::string(500, 'v'))
        .starts_with("-OOM");
  }));
  wait(Duration::seconds(3));
  EXPECT_THAT(findings(1), Contains("keyspace_full 0"));
  ASSERT_EQ(say(0, "FLUSHDB"), "OK");
  expect_healthy();
}

}  // namespace
}  // namespace ostraka::node::testing
