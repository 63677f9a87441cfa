// Runs a whole command in a write buffer: first its conditions, then its operations in order.
// Consecutive single-key operations are sent together.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// All errors are definite: conflict; too_large; unsupported (the transaction may not run an
// operation on a whole keyspace); errors of the shards.
void execute_in_buffer(const std::shared_ptr<TxnBuffer>& buffer, base::Buffer command,
                       router::OnAnswer done);

}  // namespace ostraka::txn
