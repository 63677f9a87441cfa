// Promotion: a standby becomes the primary without the old primary's help.
//
// 1. The standby commits the role `promoting`, and stops following. It first applies a timestamp
//    that it has staged completely.
// 2. It waits for its prepared transactions, drops the parts that have no consistent copy, and
//    stores the timestamp that it has reached.
// 3. It raises the etcd revisions, opens its fences, and commits the role `primary` in the next
//    term, without a standby.
// 4. It repeats a request to fence until the old primary has acknowledged it. The old primary then
//    serves nothing, and saves its changes after that timestamp.
//
// Invariant: the promoted cluster starts from the old primary's state at one timestamp. Until step
// 4, nothing but a failover lock keeps the old primary from accepting writes.
//
// Failures:
// - The leader changes: the next leader repeats steps 1 to 3, which are idempotent. Clients cannot
//   write before the role is `primary`.
// - The copy turns out to be damaged: the cluster becomes a stopped standby again, unless the
//   operator has forced the promotion. The old primary then reports its file as incomplete.
// - A shard is unavailable: the promotion waits, and the status names the shard.
// - The old primary never returns: step 4 is repeated until the operator detaches it.
//
// Threads: one reactor.
#pragma once

#include "cluster/standby/roles/run.h"
#include "model/directory.h"
#include "port/task/task.h"

namespace ostraka::standby {

// Steps 1 to 3.
port::Task<> run_promotion(Run* run);
// Step 4, in any role, while RoleRecord::must_fence_old_primary().
port::Task<> fence_old_primary(Run* run);
// Step 4 on the old primary. `directory` is the one that Run::record was read from; its parts
// cannot change in this role.
port::Task<> run_fenced_role(Run* run, model::Directory directory);

}  // namespace ostraka::standby
