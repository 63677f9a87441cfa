// Random network partitions that leave a majority connected. The majority must elect and keep a
// leader and accept writes, and the minority must not disrupt it (I-L1). Threads: one.
#pragma once

#include "sim/scenario.h"
#include "sim/world.h"

#include <cstdint>
#include <functional>

namespace ostraka::sim::internal {

// At each step, heals all links and draws a new topology from the world's generator. `writes`
// counts acknowledged writes. An unmet requirement fails the run.
void schedule_topologies(World& world, const Topologies& topologies,
                         const std::function<std::uint64_t()>& writes);

}  // namespace ostraka::sim::internal
