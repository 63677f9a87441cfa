// Faults that take several steps or depend on product internals: lost replies, membership changes,
// and log entries of a future version. Threads: one.
#pragma once

#include "sim/world.h"

namespace ostraka::sim::internal {

// Drops the leader's replies to one node while the leader keeps committing with the other nodes.
// Then the leader crashes, and that node stays partitioned until the others have truncated their
// logs. The node resends its forwarded commands to the next leader.
void lose_replies(World& world);

// Crashes the leader as soon as it commits an entry that is not in its log yet, so most of its
// replies are lost.
void crash_committed(World& world);

// Demotes a follower to learner by joint consensus, and promotes it again later.
void change_membership(World& world);

// A leader that runs the next version (WorldOptions::next_version) proposes an entry type that the
// current version does not know. Retries later if no such node is the leader.
void propose_unknown_entry(World& world);

}  // namespace ostraka::sim::internal
