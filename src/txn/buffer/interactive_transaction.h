// A transaction whose client thinks between its commands (router::Transaction).
//
// Threads: one reactor.
#pragma once

#include "router/router.h"
#include "txn/coordinator.h"
#include "txn/snapshot/snapshot.h"

#include <memory>

namespace ostraka::txn {

[[nodiscard]] std::unique_ptr<router::Transaction> begin_interactive_transaction(
    Coordinator& coordinator, std::shared_ptr<Snapshot> snapshot = nullptr);
[[nodiscard]] std::unique_ptr<router::Transaction> begin_pessimistic_transaction(
    Coordinator& coordinator, std::shared_ptr<router::TxnPriority> txn_priority);

}  // namespace ostraka::txn
