#include "sim/scenario_aliases.h"

#include "sim/scenario.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace ostraka::sim {
namespace {

bool is_built_in(std::string_view name) {
  return std::ranges::any_of(builtin_scenarios(),
                             [name](const auto& scenario) { return scenario.first == name; });
}

TEST(ScenarioAliases, EachLeadsToABuiltInScenarioAndHidesNone) {
  for (const ScenarioAlias& each : scenario_aliases()) {
    EXPECT_TRUE(is_built_in(resolve_scenario_alias(each.alias))) << each.alias;
    EXPECT_FALSE(is_built_in(each.alias)) << each.alias;
  }
}

TEST(ScenarioAliases, OtherNamesAreUnchanged) {
  EXPECT_EQ(resolve_scenario_alias("s27_bank"), "txn_bank");
  EXPECT_EQ(resolve_scenario_alias("txn_bank"), "txn_bank");
  EXPECT_EQ(resolve_scenario_alias("mine.scn"), "mine.scn");
}

}  // namespace
}  // namespace ostraka::sim
