// Runs a multi-key operation in a write buffer, as a sequence of single-key operations. The result,
// the effect and the keyspace notifications of each key are the same as in one shard that has all
// the keys.
//
// An operation that moves or pops elements reads them first, and then writes only those elements.
// An operation that needs whole values fetches them and computes on the local replica of the meta
// shard. Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// Also true if the operation names the same key twice.
[[nodiscard]] bool has_several_keys(const codec::Operation& operation);

// `done` keeps alive the bytes that the operation points to, and is never called synchronously.
// Errors: those of the write buffer.
void perform_cross_shard(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& operation,
                         router::OnAnswer done);

}  // namespace ostraka::txn
