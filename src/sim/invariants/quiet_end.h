// The checks of a cluster after its faults have ended and its clients have stopped.
//
// Such a cluster still writes: sessions expire, consistency checks run, and the links to other
// clusters advance. Over long links, the meta shard and the other shards may therefore never be
// idle at the same instant, so each check waits by itself. Both functions run the simulation.
#pragma once

#include "sim/world.h"

namespace ostraka::sim {

// Fails the run unless every shard gets a leader and all of its replicas, with equal states.
void await_settled_shards(World& cluster);
// Also checks that the meta shard has a leader and equal replicas, and that no transaction is left.
void check_quiet_end(World& cluster);

}  // namespace ostraka::sim
