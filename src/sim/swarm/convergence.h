// What must hold after the faults and the operator's commands have ended: no dead ends.
// Both functions run the world, and report by World::fail().
#pragma once

#include "sim/swarm/member_operator.h"
#include "sim/world.h"

namespace ostraka::sim::internal {

// Waits until every accepted operation has finished or failed, every shard in the directory has a
// leader and its replication factor, and no node keeps a replica of any other shard.
void await_convergence(World& world, MemberOperator& members);

// Through every node, writes and reads back keys from all over every database.
void probe_all_keys(World& world);

}  // namespace ostraka::sim::internal
