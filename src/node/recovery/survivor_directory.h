// Reads and rewrites the keyspace directory of a stopped node for `ostraka recover`: surveys each
// keyspace, and adapts the directory to the new cluster.
//
// Threads: blocking, on the thread that owns the state machine.
#pragma once

#include "base/result.h"
#include "model/directory.h"
#include "node/survivor.h"
#include "port/log_store.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"
#include "storage/kv/state_machine.h"

#include <string>
#include <vector>

namespace ostraka::node {

// The directory as it will be once `unapplied` is applied. Nothing is applied, because the operator
// has not agreed yet. Errors: corruption, malformed, format_unknown.
[[nodiscard]] base::Result<model::Directory> directory_after(
    kv::StateMachine& meta_shard, const std::vector<port::LogEntry>& unapplied);

// What node `self`, with these replicas, stores of each keyspace.
[[nodiscard]] std::vector<KeyspaceSurvey> survey_keyspaces(
    const model::Directory& directory, const store::KeyspaceShardSalvage::Found& replicas,
    const std::vector<model::Member>& members, model::NodeId self);

// The command that detaches the directory from the old cluster; empty when there is no directory.
// It ends the old cluster's orders and recoveries, and skips identifiers and ring epochs that the
// old cluster may have used without this node: contributed data must not be mistaken for that of a
// new keyspace or shard. Errors: corruption.
[[nodiscard]] base::Result<std::string> detach_directory(kv::StateMachine& meta_shard);

}  // namespace ostraka::node
