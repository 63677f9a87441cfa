// Two keyspaces of which one is cut exchange their keys: both are read, emptied and written in one
// transaction. Each keeps its shards and its policy.
//
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "router/sharded/async_calls.h"
#include "txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// `done` is not called from within. Errors: too_large; those of the workspace.
void swap_buffered(std::shared_ptr<TxnBuffer> txn_buffer, model::KeyspaceId one,
                   model::KeyspaceId other, router::OnAnswer done);

}  // namespace ostraka::txn
