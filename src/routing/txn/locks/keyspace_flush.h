// Flushes sharded keyspaces atomically. All their shards are locked (shard_lock.h, which also
// describes the failures). When no write intent is left in them, the meta shard records the commit,
// and each shard deletes its keys as it is unlocked.
//
// Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "port/task/task.h"
#include "routing/txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

// Whether all operations are flushes, except for a final `touch` that identifies the writer.
[[nodiscard]] bool only_flushes(const std::vector<codec::Operation>& operations);

// Errors: conflict and other definite errors; unknown_outcome.
port::Task<router::Answer> flush_keyspaces(Coordinator* coordinator,
                                           std::shared_ptr<TxnAttempt> attempt,
                                           std::vector<codec::Operation> flushes);

}  // namespace ostraka::txn
