// Checks that a workload's writes resume soon after a fault (I-L1). Threads: one.
#pragma once

#include "base/time.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

#include <string>

namespace ostraka::sim {

// During the next `span`, fails the run if the workload has no acknowledged write for longer than
// `limit`. The workload outlives that span.
void watch_progress(World& world, const Workload& workload, std::string name, base::Duration limit,
                    base::Duration span);

}  // namespace ostraka::sim
