// Names under which earlier releases shipped the built-in scenarios. `--scenario` accepts them, so
// that scripts written against those releases keep working.
#pragma once

#include <span>
#include <string_view>

namespace ostraka::sim {

struct ScenarioAlias {
  std::string_view alias;
  std::string_view name;
};

[[nodiscard]] std::span<const ScenarioAlias> scenario_aliases();

// The current name for an alias; any other text is returned unchanged.
[[nodiscard]] std::string_view resolve_scenario_alias(std::string_view name);

}  // namespace ostraka::sim
