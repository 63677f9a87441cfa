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

TEST(RecoveryLesson, TheSharedKeyspaceRecoversFirstAndCopiesNoData) {
  const lab::Catalogue catalogue({recovery_lesson()});
  const auto record = catalogue.run({.protocol = "two_layers",
                                     .scenario = "lost_node",
                                     .seed = 1,
                                     .set = {},
                                     .interventions = {}});
  ASSERT_TRUE(record.has_value()) << record.error().context;
  EXPECT_EQ(lab::broken_rules(lab::to_json(*record)), std::vector<std::string>{});
  EXPECT_EQ(std::ranges::count(record->properties, lab::Verdict::held, &lab::Judgement::verdict),
            2);
  const auto recovered = lab::outputs_of(*record, "recovered");
  ASSERT_EQ(recovered.size(), 2U);
  EXPECT_TRUE(recovered[0]->text.starts_with("two layers")) << recovered[0]->text;
  EXPECT_THAT(recovered[0]->text, ::testing::ContainsRegex("after [0-9]{4} ms.* of [0-9] KiB"));
  EXPECT_THAT(recovered[1]->text, ::testing::ContainsRegex(" of 12[0-9] KiB"));
}

}  // namespace
}  // namespace ostraka::sim
