// Checks that the cluster converges after the faults and admin commands have ended. Both functions
// advance the world and report failures through World::fail().
#pragma once

#include "sim/swarm/member_operator.h"
#include "sim/world.h"

namespace ostraka::sim::internal {

// Waits until every accepted operation has finished or failed, every shard in the directory has a
// leader and its replication factor, and no node keeps a replica of any other shard.
void await_convergence(World& world, MemberOperator& members);

// Writes and reads back keys across every database, through every node.
void probe_all_keys(World& world);

}  // namespace ostraka::sim::internal
