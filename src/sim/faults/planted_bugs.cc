#include "sim/faults/planted_bugs.h"

#include "sim/engines.h"

#include <algorithm>

namespace ostraka::sim {

base::Result<base::PlantedBug> parse_bug(const std::string& name) {
  const base::PlantedBug bug = base::planted_bug_named(name);
  if (bug == base::PlantedBug::none) {
    return base::fail(base::ErrorCode::invalid_argument, "unknown planted bug '" + name + "'");
  }
  return bug;
}

const protocol::EngineProbe* engine_with(base::PlantedBug bug) {
  const std::string_view name = name_of(bug);
  const auto found = std::ranges::find(engines(), name.substr(0, name.find(':')),
                                       [](const EngineEntry& entry) { return entry.probe->bugs; });
  return found == engines().end() ? nullptr : found->probe;
}

}  // namespace ostraka::sim
