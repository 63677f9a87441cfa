// Cross-shard transactions: the implementation of router::TransactionLayer. README.md lists the
// protocols.
//
// Threads: one reactor.
#pragma once

#include "routing/router/cluster_router.h"

#include <memory>

namespace ostraka::txn {

// Pass this function to the constructor of router::ClusterRouter.
[[nodiscard]] std::unique_ptr<router::TransactionLayer> make_transaction_layer(
    const router::TransactionHost& host);

}  // namespace ostraka::txn
