// The interface between routing and cross-shard transactions. The router declares it, the module
// `txn` implements it, and the node passes the implementation to its ClusterRouter.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "routing/router/cluster_router.h"
#include "routing/router/node_router.h"
#include "routing/router/router.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/router/sharded/routed_call.h"
#include "routing/router/sharded/sharded_context.h"

#include <memory>
#include <optional>

namespace ostraka::router {

// What the router provides to the transaction layer. All of it outlives the layer. Closures that
// are still queued in `async_calls` are destroyed after the layer, so their destructors must not
// use it.
struct TransactionHost {
  ShardedContext& context;
  NodeRouter& meta_shard;
  ShardAccess& shards;
  AsyncCalls& async_calls;
};

// One client command that runs as a transaction, and is retried until it succeeds or times out.
class CommandTransaction {
 public:
  CommandTransaction() = default;
  CommandTransaction(const CommandTransaction&) = delete;
  CommandTransaction& operator=(const CommandTransaction&) = delete;
  virtual ~CommandTransaction() = default;

  // Returns before the callback runs.
  virtual void start() = 0;
  // Drops the callback. A transaction that has not committed yet aborts.
  virtual void abandon() = 0;
};

class TransactionLayer {
 public:
  TransactionLayer() = default;
  TransactionLayer(const TransactionLayer&) = delete;
  TransactionLayer& operator=(const TransactionLayer&) = delete;
  virtual ~TransactionLayer() = default;

  // For a command that has keys in several shards, or that has met locks repeatedly.
  [[nodiscard]] virtual std::shared_ptr<CommandTransaction> make_command_transaction(
      const RoutedCall& routed, OnAnswer done) = 0;

  // Interactive transactions, as described in Router. The router has checked the cluster version.
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_transaction() = 0;
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_pessimistic(
      const std::shared_ptr<TxnPriority>& txn_priority) = 0;
  [[nodiscard]] virtual std::unique_ptr<Transaction> begin_snapshot(
      std::optional<base::WallTime> at, base::Duration time_max) = 0;

  // This node has become the shard's leader, so it recovers the shard's abandoned transactions.
  virtual void on_leading(model::ShardId shard) = 0;
  // A shard that this node leads holds locks or transaction records.
  virtual void on_unresolved_txns(model::ShardId shard) = 0;

  // Ends long-running cross-shard scripts. False if there are none.
  virtual bool kill_scripts() = 0;
};

}  // namespace ostraka::router
