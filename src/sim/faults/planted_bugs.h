// Which bug of base/planted_bug.h a run has, as scenarios and the command line name it.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "protocol/core/invariants/engine_probe.h"

#include <string>

namespace ostraka::sim {

// Errors: invalid_argument.
[[nodiscard]] base::Result<base::PlantedBug> parse_bug(const std::string& name);
// The replication engine that has this bug; null when the bug is not of an engine.
[[nodiscard]] const protocol::EngineProbe* engine_with(base::PlantedBug bug);

}  // namespace ostraka::sim
