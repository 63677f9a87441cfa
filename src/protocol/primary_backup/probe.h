// The EngineProbe of primary-backup, for the simulator and the tests. Not part of a server.
#pragma once

#include "model/replication.h"
#include "protocol/core/invariants/engine_probe.h"

namespace ostraka::protocol::primary_backup {

// `rules` are the replication rules of the test harness's initial configuration.
[[nodiscard]] EngineProbe probe(const model::Replication& rules = {});

}  // namespace ostraka::protocol::primary_backup
