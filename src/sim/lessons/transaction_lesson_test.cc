#include "sim/lessons/transaction_lesson.h"

#include "lab/core/export.h"
#include "lab/testing/record_rules.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim {
namespace {

lab::Record payment(const std::string& scenario, std::vector<std::string> interventions = {}) {
  const lab::Catalogue catalogue({transaction_lesson()});
  auto record = catalogue.run({.protocol = "transactions",
                               .scenario = scenario,
                               .seed = 1,
                               .set = {},
                               .interventions = std::move(interventions)});
  EXPECT_TRUE(record.has_value()) << record.error().context;
  if (!record.has_value()) {
    return {};
  }
  EXPECT_EQ(lab::broken_rules(lab::to_json(*record)), std::vector<std::string>{});
  return *std::move(record);
}

// Whether events with these texts occur in this order.
bool tells(const lab::Record& record, const std::vector<std::string>& texts) {
  auto next = texts.begin();
  for (const lab::RecordEvent& event : record.events) {
    next += next != texts.end() && event.text.contains(*next) ? 1 : 0;
  }
  return next == texts.end();
}

bool all_held(const lab::Record& record) {
  return std::ranges::count(record.properties, lab::Verdict::held, &lab::Judgement::verdict) == 2;
}

TEST(TransactionLesson, UndisturbedThePayerIsAnswered) {
  const lab::Record record = payment("undisturbed");
  EXPECT_TRUE(all_held(record));
  EXPECT_TRUE(
      tells(record, {"EXEC", "intent on bob", "payer gets 80, 110, 110", "record: committed"}));
  EXPECT_FALSE(tells(record, {"crashes"}));
}

TEST(TransactionLesson, LeadersFinishWhatIsPreparedEverywhere) {
  const lab::Record record = payment("dies_after_decision");
  EXPECT_TRUE(all_held(record));
  EXPECT_TRUE(tells(record, {"EXEC", "crashes", "record: committed", "auditor gets 80, 110, 110"}));
  EXPECT_FALSE(tells(record, {"payer gets 80"}));
}

TEST(TransactionLesson, LeadersAbortWhatIsNot) {
  const lab::Record record = payment("dies_before_decision");
  EXPECT_TRUE(all_held(record));
  EXPECT_TRUE(tells(record, {"EXEC", "crashes", "record: aborted", "auditor gets 100, 100, 100"}));
  EXPECT_FALSE(tells(record, {"auditor gets 80"}));
}

TEST(TransactionLesson, WithoutAMajorityKeysWait) {
  const lab::Record record = payment("dies_after_decision", {"crash n2 at 2900ms"});
  ASSERT_EQ(record.properties.size(), 2U);
  EXPECT_EQ(record.properties.front().verdict, lab::Verdict::held);
  EXPECT_NE(record.properties.back().verdict, lab::Verdict::held);
}

}  // namespace
}  // namespace ostraka::sim
