// Injects two consecutive faults. The seed selects their kinds and their time. Threads: one.
#pragma once

#include "sim/scenario.h"
#include "sim/world.h"

#include <cstdint>

namespace ostraka::sim::internal {

// Seed s selects pair (s - 1) modulo pairs.count(). Marks "pair KIND,KIND" and the position.
void schedule_pair(World& world, const FaultPairs& pairs, std::uint64_t seed);

}  // namespace ostraka::sim::internal
