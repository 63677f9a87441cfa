// One run of the migration protocol, which copies a database into another keyspace, or between a
// keyspace and the meta shard, while the database serves clients (docs/design/0020).
//
// Invariant: the source and the target never serve at the same time, and the target opens only with
// every acknowledged write. A replicated migration fence in each shard enforces this, whatever a
// gateway believes.
//
// 1. Claim: the run writes a new epoch to the directory. A fence rejects epochs below the highest
//    that it has seen.
// 2. Copy: pass 0 scans all keys, while the source marks every key that clients write.
// 3. Catch up: each later pass copies the marked keys, until a pass is small or short.
// 4. Close: the phase changes, gateways hold new commands, and the source fences close. When
//    prepared transactions have drained, a last pass copies the rest. If either takes long, the
//    fences reopen, and the run returns to step 3.
// 5. Switch: the target fences open, and the target gets the database's name and number.
// 6. Release: the source deletes its keys once no backup can read them, and is dropped once its
//    change log has expired.
//
// A replacement has only the steps 1, 4 and 5, and copies nothing.
//
// A run ends at its first failure and never retries a call whose outcome is unknown. The next run,
// possibly on a new leader, resumes from the directory and the fences, and its higher epoch shuts
// out the calls still in flight. If a target shard is already open, the copy is complete and the
// run only finishes the switch. FLUSHDB, SWAPDB or unsafe recovery of a shard invalidates the copy,
// which then restarts. An operator can cancel the migration until the target has the database's
// name: the source's fences then reopen. A run does so itself if a shard is lost in step 4 or 5. A
// switch that has begun leaves a lost source shard behind instead. So does a replacement, if the
// shard's nodes were removed.
//
// Threads: one reactor. A run may be cancelled at any step.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/migration/migration_obstacles.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"

#include <functional>

namespace ostraka::cluster {

struct MigrationParts {
  port::Executor& executor;
  router::ClusterRouter& router;
  DirectoryAccess& directory;
  Log& log;
  std::function<model::ClusterVersion()> cluster_version;
  std::function<ShardOutage(model::KeyspaceId)> outage_of;
  // Whether the target is as redundant as the source. Takes the keyspace that has the progress.
  std::function<bool(model::KeyspaceId)> is_target_redundant;
};

// Returns whether the run has copied a page or restarted the copy. It logs its failure.
port::Task<bool> run_migration(MigrationParts parts, model::KeyspaceRecord keyspace);
// One attempt at step 6 for a retired or vacated keyspace. Returns whether its record has changed.
port::Task<bool> release_source(MigrationParts parts, model::KeyspaceRecord keyspace);

}  // namespace ostraka::cluster
