// The settings that every shard has, for a ShardReconciler. Threads: the node's reactor.
#pragma once

#include "cluster/agent/shard_reconciler.h"
#include "replication/replica_store/store.h"

#include <memory>

namespace ostraka::cluster {

// The meta shard's cluster version. Each shard has its own log, where entries of a new version may
// appear only after the entry that raises the version.
[[nodiscard]] std::unique_ptr<ShardSetting> cluster_version_setting(store::Store& store);

// Each keyspace's retention of old versions and of changes.
//
// While one of the databases 0 to 15 has a keyspace, the meta shard gets that keyspace's change
// retention too. The stream then continues if the database is in the meta shard, or returns there.
[[nodiscard]] std::unique_ptr<ShardSetting> retention_setting(store::Store& store);

// An open migration fence in each shard of a keyspace that is not migrating. A shard may have been
// recovered from a replica that missed the opening, and no migration is left to repeat that.
// follow() must get the directory that the local meta shard has at that moment.
[[nodiscard]] std::unique_ptr<ShardSetting> open_fence_setting(store::Store& store);

}  // namespace ostraka::cluster
