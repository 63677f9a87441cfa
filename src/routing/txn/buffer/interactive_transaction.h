// Interactive transactions (router::Transaction): the client sends commands one by one and then
// commits. They are optimistic, pessimistic (with key locks), or read from an MVCC snapshot.
//
// Threads: one reactor.
#pragma once

#include "routing/router/router.h"
#include "routing/txn/coordinator.h"
#include "routing/txn/snapshot/snapshot.h"

#include <memory>

namespace ostraka::txn {

[[nodiscard]] std::unique_ptr<router::Transaction> begin_interactive_transaction(
    Coordinator& coordinator, std::shared_ptr<Snapshot> snapshot = nullptr);
[[nodiscard]] std::unique_ptr<router::Transaction> begin_pessimistic_transaction(
    Coordinator& coordinator, std::shared_ptr<router::TxnPriority> txn_priority);

}  // namespace ostraka::txn
