// Operations on a whole keyspace (scan, count, random key, flush, swap) in a write buffer.
//
// A read-set check cannot detect a key that is inserted later (a phantom). So the transaction locks
// all shards of the keyspace, unless it reads a snapshot. The meta shard is never locked: its
// commit entry repeats the scan instead. Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// `done` keeps alive the bytes that the operation points to.
void perform_on_keyspace(const std::shared_ptr<TxnBuffer>& buffer,
                         const codec::Operation& operation, router::OnAnswer done);

}  // namespace ostraka::txn
