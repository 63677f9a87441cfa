// scan, count and random_key in a workspace: what the shards say, put right by what it has written.
//
// The keys that the shards have must not change meanwhile: they are sealed, or read as of a moment.
// Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// What `walk` points to is kept by `done`. Errors: those of the workspace.
void scan_buffered(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& scan,
                   router::OnAnswer done);

}  // namespace ostraka::txn
