#include "sim/lessons/recovery_lesson.h"

#include "lab/core/export.h"
#include "lab/testing/record_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::sim {
namespace {

// The run must be well-formed, and both properties must hold.
lab::Record played(const char* scenario) {
  const lab::Catalogue catalogue({recovery_lesson()});
  const lab::Record record = catalogue
                                 .run({.protocol = "two_layers",
                                       .scenario = scenario,
                                       .seed = 1,
                                       .set = {},
                                       .interventions = {}})
                                 .value();
  EXPECT_EQ(lab::broken_rules(lab::to_json(record)), std::vector<std::string>{});
  EXPECT_EQ(std::ranges::count(record.properties, lab::Verdict::held, &lab::Judgement::verdict), 2);
  return record;
}

TEST(RecoveryLesson, ALogOnlyReplicaTakesOverFromTheCheckpoint) {
  const lab::Record record = played("lost_node");
  const auto takeover = lab::outputs_of(record, "takeover");
  ASSERT_EQ(takeover.size(), 1U);
  EXPECT_TRUE(std::ranges::any_of(record.messages, [&](const lab::RecordMessage& message) {
    return message.kind == "read_checkpoint" && record.name_of(message.from) == "store" &&
           message.to == takeover[0]->process;
  }));
  const auto recovered = lab::outputs_of(record, "recovered");
  ASSERT_EQ(recovered.size(), 2U);
  EXPECT_TRUE(recovered[0]->text.starts_with("two layers")) << recovered[0]->text;
  EXPECT_THAT(recovered[0]->text, ::testing::ContainsRegex(" has [0-9] KiB"));
  EXPECT_THAT(recovered[1]->text, ::testing::ContainsRegex(" has 12[0-9] KiB"));
  EXPECT_THAT(lab::to_json(record), ::testing::Not(::testing::ContainsRegex("shard [0-9]")));
}

TEST(RecoveryLesson, TheTakeoverWaitsForTheStore) {
  const lab::Record record = played("store_down");
  const auto takeover = lab::outputs_of(record, "takeover");
  ASSERT_EQ(takeover.size(), 1U);
  EXPECT_GT(takeover[0]->at, base::Instant{} + base::Duration::seconds(11));
}

}  // namespace
}  // namespace ostraka::sim
