// An operation with several keys in a workspace, carried out by operations with one key each. Its
// answer, its effect and the events of each key are those of one shard that has all of the keys.
//
// What moves or takes elements looks first and then writes those. What needs whole values fetches
// them, and has the home shard's copy on this node compute with them.
// Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "router/sharded/async_calls.h"
#include "txn/buffer/txn_buffer.h"

#include <memory>

namespace ostraka::txn {

// Also where it names one key twice.
[[nodiscard]] bool has_several_keys(const codec::Operation& operation);

// What the operation points to is kept by `done`, which is not called from within. Errors: those of
// the workspace.
void perform_cross_shard(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& operation,
                         router::OnAnswer done);

}  // namespace ostraka::txn
