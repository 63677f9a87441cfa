// Switchover: the standby and the primary exchange their roles without losing a write.
//
// 1. The standby stores the number of a new attempt, and asks the primary to demote itself.
// 2. The primary checks that it can call the standby, becomes `demoting`, sets its fences to
//    read_only, waits for its prepared transactions, and replies with its last change.
// 3. The standby applies everything up to that change, stops following, and closes its latest
//    timestamp in all shards. It then commits the role `primary` in the next term.
// 4. The new primary opens its fences, and repeats the handover until the old primary follows it
//    from that timestamp (primary_role.h).
//
// Invariant: at most one cluster accepts writes, and that cluster has every acknowledged write. The
// standby decides each attempt with one commit, either step 3 or a cancellation. The primary
// accepts writes again only when it is told of a cancellation.
//
// Failures:
// - The primary refuses, or a step misses the deadline: the standby commits the cancellation, and
//   repeats it to the primary until that has reopened.
// - The standby's leader changes before step 3: the next leader cancels the attempt.
// - The primary's leader changes: the next leader closes the fences again from the stored role.
// - A request to demote arrives after its cancellation: the primary has stored the attempt's
//   number, and refuses.
// - An unsafe recovery in the old primary before the handover: it becomes a stopped standby.
// - The link fails after step 2: the primary stays `demoting` until the link returns.
//
// Threads: one reactor.
#pragma once

#include "cluster/standby/roles/run.h"
#include "model/ids.h"
#include "port/task/task.h"

#include <vector>

namespace ostraka::standby {

// The standby's side of steps 1 to 3. Waits for a stored attempt, continues it if it was ordered on
// this node, and else cancels it. Requires Run::follower.
port::Task<> run_switchovers(Run* run);
// The primary's side of step 2, in the role `demoting`. Sets Run::final_change.
port::Task<> run_demotion(Run* run, std::vector<model::KeyspaceId> parts);

}  // namespace ostraka::standby
