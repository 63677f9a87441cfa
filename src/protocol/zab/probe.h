// The EngineProbe of ZAB, for the simulator and the tests. Not part of a server.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

namespace ostraka::protocol::zab {

[[nodiscard]] const EngineProbe& probe();

}  // namespace ostraka::protocol::zab
