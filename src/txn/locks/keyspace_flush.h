// Empties keyspaces that are cut into shards, at one moment. Each shard is sealed: it turns every
// command away and is neither split nor merged. When no transaction has anything staged in any of
// them, the home shard records the decision, and the seals go with the keys.
//
// Threads: one reactor.
#pragma once

#include "codec/command/operation.h"
#include "txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

// Whether the operations are flushes and nothing else, but for a touch that says who writes.
[[nodiscard]] bool only_flushes(const std::vector<codec::Operation>& operations);

// Errors: conflict and other definite ones; unknown_outcome.
void flush_keyspaces(Coordinator& coordinator, std::shared_ptr<TxnAttempt> attempt,
                     std::vector<codec::Operation> flushes, router::OnAnswer done);

}  // namespace ostraka::txn
