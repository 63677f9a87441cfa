// The parts of a ClusterRouter that all of its sessions use.
//
// Threads: one reactor.
#pragma once

#include "model/cluster_version.h"
#include "routing/router/cluster_router.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/router/sharded/sharded_context.h"
#include "routing/router/transaction_layer.h"
#include "storage/kv/state_machine.h"

namespace ostraka::router {

class SessionServices {
 public:
  SessionServices(const TransactionHost& host, TransactionLayer& layer)
      : context(host.context),
        shards(host.shards),
        async_calls(host.async_calls),
        transactions(layer) {}

  // Whether all members support cross-shard transactions. The cluster version never decreases, so
  // a positive answer is cached.
  [[nodiscard]] bool has_transactions() { return has_transactions_ || check_cluster_version(); }

  ShardedContext& context;
  ShardAccess& shards;
  AsyncCalls& async_calls;
  TransactionLayer& transactions;

 private:
  [[nodiscard]] bool check_cluster_version() {
    const kv::StateMachine* const meta_shard = shards.at(context.options.shard).state();
    has_transactions_ = meta_shard != nullptr &&
                        meta_shard->cluster_version() >= model::kClusterVersionTransactions;
    return has_transactions_;
  }

  bool has_transactions_ = false;
};

}  // namespace ostraka::router
