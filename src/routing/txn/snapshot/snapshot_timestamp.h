// Snapshot timestamp: chooses one MVCC timestamp for all shards of some keyspaces, for a backup.
//
// 1. Every shard starts to retain old versions (RetainVersionsStep).
// 2. All shards of the sharded keyspaces are locked (routing/txn/locks/shard_lock.h). The candidate
//    is the latest of their clocks.
// 3. If the meta shard takes part, it closes the later of the candidate and its own clock, and that
//    becomes the timestamp.
// 4. Each locked shard closes the timestamp in the entry that unlocks it (UnlockShardStep).
//
// Invariant: the timestamp divides the writes as an instant of real time between the request and
// the reply would, whatever the clocks say. No shard writes above the timestamp while another shard
// can still write at or below it. The snapshot therefore contains every write that was acknowledged
// before the request, and no write that began after the reply.
//
// Failures (no data is changed, so all errors are definite):
// - Steps 2 and 3 take more than four times as long as step 1 (at least 0.5 s, at most 3 s): the
//   shards are unlocked, because clients are waiting, and the caller retries after `conflict`.
// - A lock is already gone in step 4, or the unlock gets no reply: that shard may have written
//   below the timestamp after others wrote above it. The timestamp is discarded, with `conflict`.
// - The timestamp would be far ahead of a shard with a retention policy: clocks_differ, unless the
//   request has codec::kRetainAnySkew.
// - The coordinator fails: recovery (routing/txn/recovery.h) ends the locks, and the retention
//   expires.
//
// Design: docs/design/0018. Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "port/task/task.h"
#include "routing/txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

[[nodiscard]] bool only_chooses_snapshot_timestamp(const std::vector<codec::Operation>& operations);

// All errors are definite, and a retry may succeed after `conflict`. clocks_differ: the timestamp
// would be far ahead of a shard that retains history, and kRetainAnySkew is not set.
port::Task<router::Answer> choose_snapshot_timestamp(Coordinator* coordinator,
                                                     std::shared_ptr<TxnAttempt> attempt,
                                                     std::vector<codec::Operation> operations);

}  // namespace ostraka::txn
