#include "sim/lessons/shard_lesson.h"

#include "lab/core/export.h"
#include "lab/testing/record_rules.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

namespace ostraka::sim {
namespace {

lab::Record run(const std::string& scenario, std::vector<std::string> interventions = {}) {
  const lab::Catalogue catalogue({shard_lesson()});
  auto record = catalogue.run({.protocol = "shards",
                               .scenario = scenario,
                               .seed = 1,
                               .set = {},
                               .interventions = std::move(interventions)});
  EXPECT_TRUE(record.has_value()) << record.error().context;
  return record.has_value() ? *std::move(record) : lab::Record{};
}

// A node's final displayed state, by shard.
std::map<std::string, std::string> shown(const lab::Record& record, std::uint32_t node) {
  std::map<std::string, std::string> lines;
  for (const lab::RecordEvent& event : record.events) {
    for (const auto& [key, text] : event.state) {
      if (event.process == lab::ProcessId(node)) {
        lines[key] = text;
      }
    }
  }
  std::erase_if(lines, [](const auto& line) {
    return line.second.empty() || !line.first.starts_with("shard ");
  });
  return lines;
}

TEST(ShardLesson, GivesTheVerdictsThatItDeclares) {
  for (const lab::Scenario& scenario : shard_lesson().declaration->scenarios) {
    const lab::Record record = run(std::string(scenario.name));
    for (const lab::Judgement& each : record.properties) {
      EXPECT_EQ(each.verdict, each.expected) << scenario.name << ": " << each.sentence;
    }
    EXPECT_EQ(lab::broken_rules(lab::to_json(record)), std::vector<std::string>{});
    EXPECT_TRUE(record.remarks.empty());
  }
}

TEST(ShardLesson, ShowsWhichNodeHasWhichInterval) {
  const lab::Record record = run("split_and_move");
  EXPECT_TRUE(shown(record, 1).empty());
  for (const std::uint32_t node : {2U, 3U, 4U}) {
    const auto lines = shown(record, node);
    ASSERT_EQ(lines.size(), 2U) << "n" << node;
    EXPECT_TRUE(lines.at("shard 2").ends_with(", keys < register5")) << lines.at("shard 2");
    EXPECT_TRUE(lines.at("shard 3").ends_with(", keys ≥ register5")) << lines.at("shard 3");
  }
}

TEST(ShardLesson, ForksByFaultsOfNodesOnly) {
  const lab::Record record = run(
      "split_and_move", {"crash n4 at 4000ms", "restart n4 at 4500ms",
                         "partition n1|n2,n3,n4 at 1900ms until 2500ms", "drop n1.n2.append.1"});
  ASSERT_EQ(record.interventions.size(), 4U);
  EXPECT_TRUE(record.interventions.front().acted);
  EXPECT_FALSE(record.interventions.back().acted);
  EXPECT_FALSE(record.interventions.back().remark.empty());
  EXPECT_EQ(record.properties.at(1).verdict, lab::Verdict::held)
      << record.properties.at(1).sentence;
}

}  // namespace
}  // namespace ostraka::sim
