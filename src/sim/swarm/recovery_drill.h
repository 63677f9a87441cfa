// Ends a run with `ostraka recover`, on the disks that the run's faults and operations have left.
//
// All machines lose power, and usually the object store fails. One member is recovered and the
// others contribute; any of these commands may lose power once. Keyspaces with local storage must
// be served during the outage, and no write that had reached all replicas may be lost (I-O3).
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// Call last: the protocol observers do not follow the new cluster, whose node IDs differ.
void run_recovery_drill(World& world);

}  // namespace ostraka::sim::internal
