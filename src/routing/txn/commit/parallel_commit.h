// Parallel commit: commits a cross-shard transaction in one round of replication. It corresponds to
// parallel commits in CockroachDB and async commit in TiKV, but has no single transaction record.
//
// The coordinator sends a PrepareStep to all shards at the same time. Each shard turns its part
// into write intents, in one log entry. The transaction's name lists one participant key for each
// part, so any write intent leads to all parts. When every shard has prepared, the coordinator
// sends the ResolveSteps and replies to the client without waiting for them.
//
// Invariant: the transaction is committed if and only if every part is prepared and the prepare
// timestamps are at most codec::kTimestampSkewMax apart. The commit timestamp is the latest of
// them. The coordinator and recovery (routing/txn/recovery.h) evaluate the same condition, and
// three rules keep its value stable:
// - A status check that finds no write intent and no record at a participant key writes an abort
//   record, so the shard refuses a prepare that arrives later. After the commit deadline the shard
//   refuses it without a record.
// - Resolving a participant key as committed leaves a commit record. The records are removed only
//   when all keys are resolved, so no remaining write intent can be mistaken for aborted. Only the
//   first part lists all keys, so only its record lets recovery resolve them.
// - The coordinator aborts only if a part is certain never to be prepared, or if the timestamps are
//   too far apart.
//
// Failures:
// - A shard refuses its part (lock conflict, failed condition, moved keys, definite error): the
//   coordinator aborts all parts at once. After a conflict the caller retries with two-phase
//   commit.
// - The prepare timestamps are too far apart: the coordinator aborts and reports a conflict.
// - A prepare has an unknown outcome and no shard has refused: the coordinator must not abort,
//   because every part may be prepared. The client gets unknown_outcome, and recovery decides.
// - The coordinator fails, or a ResolveStep is lost: recovery checks the participant keys when the
//   lease of the write intents has run out.
// - A shard splits or merges: write intents and records move with their keys. A part is one log
//   entry, so its participant key still proves that the whole part was prepared.
// - A participant loses its quorum: the write intents in all shards block their keys until it
//   returns.
//
// Two-phase commit is used instead if a shard has no known leader, if the transaction is large, or
// if it spans keyspaces: dropping a keyspace would remove the evidence that its part was prepared.
//
// Design: docs/design/0017. Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "routing/txn/commit/commit_batcher.h"
#include "routing/txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

// Like commit_two_phase(), to which it falls back in the cases listed above. The attempt must hold
// no shard locks. The caller releases its locks on other keys, and must retry after a conflict.
void commit_parallel_or_two_phase(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                                  std::vector<codec::Operation> operations, OnCommitted done);

}  // namespace ostraka::txn
