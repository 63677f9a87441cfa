// Tests how the reports of several nodes are combined.
#include "cluster/admin/reports/health.h"
#include "cluster/admin/reports/usage_history.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::admin {
namespace {

using base::Duration;
using Json = nlohmann::ordered_json;

NodeReply reporting(const std::string& name, const std::vector<Finding>& findings) {
  return {.name = name, .is_reachable = true, .body = local_health(findings, {})};
}

TEST(Health, AdviceLeavesTheClusterHealthy) {
  const Json health = merge_health(std::vector{reporting("a", {{"placement", "k", "Odd."}})});
  EXPECT_EQ(health["status"], "healthy");
  EXPECT_EQ(health["findings"].size(), 1U);
}

TEST(Health, EqualFindingsAreMergedAndTheWorstComesFirst) {
  const Finding full{"keyspace_full", "it's", "Full."};
  const Json health = merge_health(
      std::vector{reporting("a", {{"disk_slow", "a", "Slow."}, full}), reporting("b", {full})});
  EXPECT_EQ(health["status"], "critical");
  ASSERT_EQ(health["findings"].size(), 2U);
  EXPECT_EQ(health["findings"][0]["nodes"], Json::array({"a", "b"}));
  EXPECT_EQ(health["findings"][0]["command"], R"(ostraka keyspace show 'it'\''s')");
}

TEST(Health, ANodeThatAnswersIsNotDown) {
  const Json health = merge_health(
      std::vector{reporting("a", {{"node_long_down", "b", "Down."}}), reporting("b", {})});
  ASSERT_EQ(health["findings"].size(), 1U);
  EXPECT_EQ(health["findings"][0]["kind"], "link_down");
}

TEST(Health, ANodeWithoutAReportIsNeverHealthy) {
  for (const bool is_reachable : {false, true}) {
    const Json health =
        merge_health(std::vector{reporting("a", {}), {.name = "b", .is_reachable = is_reachable}});
    EXPECT_EQ(health["status"], "warning");
    EXPECT_EQ(health["findings"][0]["kind"], is_reachable ? "node_unchecked" : "node_down");
  }
}

class History : public ::testing::Test {
 protected:
  // Ten commands per second in each keyspace.
  void serve(std::int64_t seconds, std::int64_t step, int keyspaces) {
    for (std::int64_t i = 0; i < seconds; i += step) {
      for (int k = 0; k < keyspaces; ++k) {
        totals_["k" + std::to_string(k)].usage.commands += static_cast<std::uint64_t>(10 * step);
      }
      now_ = base::WallTime::from_milliseconds(now_.as_milliseconds() + (1000 * step));
      history_.record(now_, Duration::seconds(step), totals_, {});
    }
  }
  static std::vector<NodeReply> from_two_nodes(const Json& body) {
    return {{"a", true, body}, {"b", true, body}, {"c", false, {}}};
  }

  base::WallTime now_ = base::WallTime::from_milliseconds(1'800'000'000'000);
  UsageByKeyspace totals_;
  UsageHistory history_;
};

TEST_F(History, KeepsOneDayAndTheBusiestKeyspaces) {
  serve(std::int64_t{30} * 3600, 300, 12);
  const Json day = merge_history(from_two_nodes(history_.history("24h")));
  ASSERT_EQ(day["samples"].size(), 144U);
  EXPECT_EQ(day["samples"][0]["commands"], 240);
  EXPECT_EQ(day["samples"][0]["keyspaces"].size(), 9U);
  EXPECT_EQ(day["samples"][0]["keyspaces"][kOtherKeyspaces], 80);
  EXPECT_EQ(day["missing_nodes"], Json::array({"c"}));
}

TEST_F(History, AKeyspaceThatStartsAgainHasNoNegativeRate) {
  serve(10, 2, 1);
  totals_.clear();
  serve(4, 2, 1);
  EXPECT_EQ(merge_usage(from_two_nodes(history_.recent_usage()))["keyspaces"][0]["commands"], 20);
}

TEST_F(History, NoPercentileExceedsTheSlowestCommand) {
  gateway::Usage& usage = totals_["k0"].usage;
  for (const std::uint64_t microseconds : {100U, 100U, 100U, 70'000U}) {
    usage.latency.record(1000 * microseconds, 1);
    usage.latency_ns += 1000 * microseconds;
  }
  serve(2, 2, 1);
  for (const Json& row :
       {merge_usage(from_two_nodes(history_.recent_usage()))["keyspaces"].at(0),
        merge_history(from_two_nodes(history_.history("10m")))["samples"].at(0)}) {
    EXPECT_LE(number_in(row, "p99_ms"), 70);
    EXPECT_GT(number_in(row, "p99_ms"), 69.8);
    EXPECT_NEAR(number_in(row, "p50_ms"), 0.1, 0.02);
  }
}

}  // namespace
}  // namespace ostraka::admin
