// SWAPDB when at least one keyspace is sharded: both are read, flushed and rewritten in one
// transaction. Each keyspace keeps its shards and its policy.
//
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// `done` is never called synchronously. Errors: too_large; those of the write buffer.
void swap_buffered(std::shared_ptr<TxnBuffer> txn_buffer, model::KeyspaceId one,
                   model::KeyspaceId other, router::OnAnswer done);

}  // namespace ostraka::txn
