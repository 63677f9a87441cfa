// The steps that the leaders of two adjacent shards execute in a merge. The protocol is described
// in controller/merge_controller.h and docs/design/0009.
//
// - freeze (right shard): stops serving. Once every replica has the freeze entry, replies with the
//   absorb step for the left shard.
// - absorb (left shard): takes over the keys, if neither shard has changed since the merge was
//   planned.
// - renounce (the current left neighbour): replies that the right shard was absorbed, or guarantees
//   that it never will be.
//
// Every step is idempotent.
// Threads: one reactor. Every request ends within kLimit.
#pragma once

#include "base/result.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/rpc/shutdown_signal.h"
#include "port/task/task.h"
#include "replication/replica_store/store.h"

#include <string>

namespace ostraka::cluster {

// The replies to `renounce`.
inline constexpr const char* kAbsorbed = "absorbed";
inline constexpr const char* kRenounced = "renounced";

// Executes a ShardStepKind::merge step. Errors: not_leader; unsupported (cluster version); busy
// (a replica lags, or the membership is changing); stale_epoch (the shard has changed since the
// step was planned, and the step will never take effect); deadline_exceeded; shutting_down.
port::Task<base::Result<std::string>> run_merge_step(store::Store* store, ShutdownSignal* shutdown,
                                                     ShardStep step);

}  // namespace ostraka::cluster
