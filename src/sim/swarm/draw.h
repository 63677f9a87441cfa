// Swarm testing (Groce et al., ISSTA 2012): each seed enables a random subset of all features. A
// run with every feature would hide the bugs that need a few features to interact often. See
// docs/design/0027.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

#include <cstdint>
#include <string>

namespace ostraka::sim::internal {

// The text of a scenario (sim/scenario.h). Saved as a file, it gives the same run with that seed.
// `engine`: null lets the seed choose it.
[[nodiscard]] std::string draw_swarm(std::uint64_t seed, const protocol::EngineProbe* engine);

}  // namespace ostraka::sim::internal
