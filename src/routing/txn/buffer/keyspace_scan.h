// Runs scan, count and random_key in a write buffer: the shards' results, merged with the
// transaction's own writes.
//
// The shards' key sets must not change meanwhile, so the shards are locked or read at a snapshot
// timestamp. Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "routing/txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// `done` keeps alive the bytes that `scan` points to. Errors: those of the write buffer.
void scan_buffered(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& scan,
                   router::OnAnswer done);

}  // namespace ostraka::txn
