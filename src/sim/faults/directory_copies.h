// Faults that start a node on an earlier copy of its data directory. The copy must never hear from
// a leader, and no node of the cluster may exit.
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// The copy runs beside the original, on another host.
void clone_directory(World& world);
// The copy runs in place of the original, which then returns. This happens only once all other
// nodes have seen a newer state, because nothing can detect a rollback without a witness.
void roll_back_directory(World& world);

}  // namespace ostraka::sim::internal
