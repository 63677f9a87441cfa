// Two-phase commit: applies operations in all of their shards or in none.
//
// One key is the primary key, and its shard keeps the transaction record. The meta shard has no
// locks, so it is the primary shard whenever it takes part.
// 1. Prepare. Every other shard checks its conditions, returns its results and keeps its writes as
//    write intents (PrepareStep).
// 2. Commit. The primary shard applies its own operations and writes the commit record, in one log
//    entry (CommitStep). A transaction within one shard needs only this entry, and no record.
// 3. Resolve. The other shards apply their write intents (ResolveStep); the client does not wait
//    for this. When all have confirmed, the record is removed (ForgetStep).
//
// Invariant: the transaction is committed if and only if the primary shard has accepted its
// CommitStep. That step is sent only when all other parts are prepared, so the transaction holds
// all of its keys at the commit. A transaction without a record counts as aborted, so the commit
// record stays until every write intent is resolved.
//
// Failures:
// - A prepare is refused, fails or times out: no CommitStep is in flight, so the coordinator aborts
//   without a record, and the error is definite.
// - The commit is refused or fails with a definite error: the coordinator aborts in the same way.
// - The commit has an unknown outcome: the coordinator resolves nothing, and the client gets
//   unknown_outcome. Recovery (routing/txn/recovery.h) asks the primary shard.
// - The coordinator fails or is slow before the commit: recovery writes an abort record. The commit
//   and the status check go through the same log, and the first of them decides. A late commit is
//   refused by the record, or by the commit deadline once the record is gone.
// - The coordinator fails after the commit: the record lists the prepared keys, so the primary
//   shard's leader resolves them.
// - Keys move in a split or merge: the refused step is routed again. Operations that no longer
//   share a shard with the primary key are prepared first.
// - The primary shard loses its quorum: the write intents block their keys until it returns.
// - The shards' clocks are too far apart: the commit fails with clocks_differ if a shard retains
//   old versions. Otherwise the transaction commits without a timestamp
//   (codec::kUnorderedTimestamp).
//
// Design: docs/design/0017. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "routing/txn/commit/commit_batcher.h"
#include "routing/txn/coordinator.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::txn {

// `done` keeps alive the bytes that the operations point to. Releases all locks of the attempt.
// Errors: conflict and other definite errors; unknown_outcome.
void commit_two_phase(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                      std::vector<codec::Operation> operations, OnCommitted done);

// Extra lease by size. Without it, recovery would abort a large transaction on every attempt.
[[nodiscard]] std::int64_t lease_for_size_ms(const std::vector<codec::Operation>& operations);

// Interprets the `results` with which a shard has refused a prepare or a commit.
[[nodiscard]] base::Result<CommitResult> outcome_of_rejection(Coordinator& coordinator,
                                                              TxnAttempt& attempt,
                                                              const std::string& results);

// Makes the error of a step before the commit definite: the transaction did not take effect.
[[nodiscard]] base::Error not_committed(const base::Error& error);

}  // namespace ostraka::txn
