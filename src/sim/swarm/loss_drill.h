// Ends a run with the permanent loss of nodes during a procedure.
//
// The seed selects the procedure, the storage, the moment and the nodes. An operator then does what
// the admin API advises. That must end the procedure, and no key outside the lost shards may be
// unavailable or wrong before the operator has restored anything (I-L4).
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// Call one of these last: the nodes do not return, and the run's own keyspaces may need them.
// A conversion, replacement, sharding or unsharding, of shards with one replica.
void run_migration_drill(World& world);
// A split, merge, move, drain, new replication factor or ring change. With five nodes, shards may
// have three replicas and lose two.
void run_placement_drill(World& world);

}  // namespace ostraka::sim::internal
