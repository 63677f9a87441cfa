// The engine for the simulator and for tests (protocol/core/invariants/engine_probe.h).
#pragma once

#include "model/replication.h"
#include "protocol/core/invariants/engine_probe.h"

namespace ostraka::protocol::primary_backup {

// `rules`: of the appointments that the harness of the engines' tests begins with.
[[nodiscard]] EngineProbe probe(const model::Replication& rules = {});

}  // namespace ostraka::protocol::primary_backup
