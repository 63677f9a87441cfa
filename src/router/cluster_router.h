// The router of a node for all shards: one NodeRouter for each shard that clients of this node use,
// and what lies between a command and the shards that have its keys.
//
// Commands on keyspaces of the home shard pass straight through to its NodeRouter. Others are taken
// apart: one whose keys are in one shard goes there, any other becomes a transaction over its
// shards. What a shard answers with wrong_shard was not done, and goes to the right one as soon
// as the map says which that is, until the deadline. README.md has the order that is kept.
//
// Threads: one reactor. Ownership: everything passed in outlives the router. stop() before
// destruction completes what is in flight; destruction alone (a simulated crash) calls nobody.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "peer/transport.h"
#include "port/executor.h"
#include "replica/listener.h"
#include "router/keyspace_server.h"
#include "router/node_router.h"
#include "router/router.h"
#include "router/shard.h"
#include "router/shard_map.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::router {

// The node's access to each shard, whether it has a copy or not.
class ShardAccess {
 public:
  ShardAccess() = default;
  ShardAccess(const ShardAccess&) = delete;
  ShardAccess& operator=(const ShardAccess&) = delete;
  virtual ~ShardAccess() = default;
  // Lives as long as the access. Of a shard without a copy here leads() is false, leader() is what
  // was last heard, and whatever is submitted or read is refused as not_leader.
  [[nodiscard]] virtual Shard& at(model::ShardId shard) = 0;
};

// transaction_layer.h
class TransactionLayer;
struct TransactionHost;
using MakeTransactionLayer = std::unique_ptr<TransactionLayer> (*)(const TransactionHost& host);

class ClusterRouter final : public Router, public replica::SessionListener {
 public:
  // `options.shard` is the home shard.
  ClusterRouter(port::Executor& executor, ShardAccess& shards, peer::Transport& transport,
                RouterOptions options, MakeTransactionLayer make_transactions);
  ~ClusterRouter() override;

  // What the directory says now. Routers of shards that are gone end; their calls are routed anew.
  void set_map(std::shared_ptr<const ShardMap> map);
  [[nodiscard]] const ShardMap& map() const;
  // Whether a database that the map does not have is known not to exist.
  void trust_map(bool is_trusted);
  // For sessions from now on.
  void set_leaderless(KeyspaceServer& server);
  // The router of databases 0 to 15.
  [[nodiscard]] NodeRouter& meta_shard();

  // --- Router ---
  [[nodiscard]] std::unique_ptr<Session> open_session() override;
  [[nodiscard]] std::unique_ptr<Session> open_ordered_session() override;
  [[nodiscard]] bool has_transactions() override;
  [[nodiscard]] std::unique_ptr<Transaction> begin_transaction() override;
  [[nodiscard]] std::unique_ptr<Transaction> begin_pessimistic(
      const std::shared_ptr<TxnPriority>& txn_priority) override;
  [[nodiscard]] std::unique_ptr<Transaction> begin_snapshot(std::optional<base::WallTime> at,
                                                            base::Duration time_max) override;
  void wait(Waiter& waiter) override;
  void leave(Waiter& waiter) override;
  [[nodiscard]] base::WallTime log_time_now() override;
  [[nodiscard]] bool refuse_write() override;
  [[nodiscard]] bool ready() const override;
  [[nodiscard]] std::optional<Database> database(std::uint32_t number) const override;
  [[nodiscard]] bool knows_databases() const override;

  // --- From the replicas ---
  void on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_refused(model::ShardId shard, model::SessionId session, model::Serial first_serial,
                  std::uint32_t count, base::ErrorCode code) override;
  void on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) override;
  void on_awaited(model::ShardId shard, const std::vector<std::uint64_t>& keys) override;
  // The leader of a shard without a copy here may have changed.
  void on_leader_heard(model::ShardId shard);

  // --- Plug into the node's peer::TransportHandler ---
  bool on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer);

  // Ends the scripts over shards that run here and take long. False: there are none.
  bool kill_scripts();
  void stop();
  // Of all shards together.
  [[nodiscard]] RouterStatus status() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::router
