// Maps the planted-bug names of scenarios and the command line to base/planted_bug.h.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "protocol/core/invariants/engine_probe.h"

#include <string>

namespace ostraka::sim {

// Errors: invalid_argument.
[[nodiscard]] base::Result<base::PlantedBug> parse_bug(const std::string& name);
// The replication engine that contains this bug; null if the bug is in another module.
[[nodiscard]] const protocol::EngineProbe* engine_with(base::PlantedBug bug);

}  // namespace ostraka::sim
