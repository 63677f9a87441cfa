// The EngineProbe of Raft, for the simulator and the tests. Not part of a server.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

namespace ostraka::protocol::raft {

[[nodiscard]] const EngineProbe& probe();

}  // namespace ostraka::protocol::raft
