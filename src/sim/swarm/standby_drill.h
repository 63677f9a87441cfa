// The loss drill of a pair of clusters. One node, or a whole cluster, is lost for good at a random
// step of a switchover or a promotion. An operator then does what the admin API advises, until a
// primary has all keys and accepts writes, and a surviving second cluster follows it (I-L4).
//
// Threads: one.
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// The second cluster of the workload `standby`; null if there is none.
[[nodiscard]] World* standby_cluster_of(World& world);
// Requires that the pair has settled, and that the workload's operator has stopped.
void run_standby_drill(World& world);

}  // namespace ostraka::sim::internal
