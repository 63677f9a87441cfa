// Swarm testing (Groce et al., ISSTA 2012): each seed switches a random subset of all features on.
// A run with every feature hides the bugs that need few of them to meet often.
// docs/design/0027-swarm.md.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

#include <cstdint>
#include <string>

namespace ostraka::sim::internal {

// The text of a scenario (sim/scenario.h). Saved as a file, it gives the same run with that seed.
// `engine`: null lets the seed choose it.
[[nodiscard]] std::string draw_swarm(std::uint64_t seed, const protocol::EngineProbe* engine);

}  // namespace ostraka::sim::internal
