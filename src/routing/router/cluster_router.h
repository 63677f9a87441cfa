// A node's router for all shards: maps each command to the shards that have its keys, and keeps one
// NodeRouter for each shard that the node's clients use.
//
// Commands on keyspaces of the meta shard go straight to its NodeRouter. Other commands are looked
// up in the shard map: a single-shard command goes to that shard, and a cross-shard command becomes
// a transaction. A command refused with wrong_shard was not executed, and is routed again when the
// map has changed, until its deadline. sharded/sharded_session.h describes the ordering.
//
// Calls to a shard that has left the map have one second to be answered. After that, those that
// were certainly not executed are routed again, and the others end with unknown_outcome. Calls on a
// dropped keyspace end with not_found, and calls refused by a migration fence (docs/design/0020)
// with database_moves.
//
// Threads: one reactor. Everything passed in must outlive the router. stop() completes the calls in
// flight; destruction without stop() (a simulated crash) runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "replication/replica/listener.h"
#include "routing/router/keyspace_server.h"
#include "routing/router/node_router.h"
#include "routing/router/router.h"
#include "routing/router/shard.h"
#include "routing/router/shard_map.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::router {

// The node's access to each shard, with or without a local replica.
class ShardAccess {
 public:
  ShardAccess() = default;
  ShardAccess(const ShardAccess&) = delete;
  ShardAccess& operator=(const ShardAccess&) = delete;
  virtual ~ShardAccess() = default;
  // Valid as long as this object. Without a local replica, leads() is false, leader() is the last
  // known leader, and writes and reads are refused with not_leader.
  [[nodiscard]] virtual Shard& at(model::ShardId shard) = 0;
};

// transaction_layer.h
class TransactionLayer;
struct TransactionHost;
using MakeTransactionLayer = std::unique_ptr<TransactionLayer> (*)(const TransactionHost& host);

class ClusterRouter final : public Router, public replica::SessionListener {
 public:
  // `options.shard` is the meta shard.
  ClusterRouter(port::Executor& executor, ShardAccess& shards, peer::Transport& transport,
                RouterOptions options, MakeTransactionLayer make_transactions);
  ~ClusterRouter() override;

  // Installs the current directory. Routers of removed shards stop, and their calls are rerouted.
  void set_map(std::shared_ptr<ShardMap> map);
  // The same for a few shards, in time that hardly depends on the size of the map.
  void patch_map(ShardMapPatch patch);
  void copy_orders(const model::Directory& directory);
  [[nodiscard]] const ShardMap& map() const;
  // Whether a database that is missing from the map is known not to exist.
  void trust_map(bool is_trusted);
  // Applies to sessions that are opened afterwards.
  void set_leaderless(KeyspaceServer& server);
  // `check` sees each command of a script that this node runs across shards, with the keyspace in
  // which the script was called. An error ends the script without effect. Null: no check.
  void set_script_check(std::function<base::Status(model::KeyspaceId, base::ByteView)> check);
  // The router of the meta shard, which holds the unsharded databases 0 to 15.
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
  [[nodiscard]] std::vector<std::uint32_t> created_databases() const override;
  [[nodiscard]] std::shared_ptr<const ShardBoundaries> boundaries(
      model::KeyspaceId keyspace) override;
  [[nodiscard]] bool knows_databases() const override;

  // --- From the replicas ---
  void on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_refused(model::ShardId shard, model::SessionId session, model::Serial first_serial,
                  std::uint32_t count, base::ErrorCode code) override;
  void on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) override;
  void on_awaited(model::ShardId shard, const std::vector<std::uint64_t>& keys) override;
  // The leader of a shard without a local replica may have changed.
  void on_leader_heard(model::ShardId shard);

  // --- Plug into the node's peer::TransportHandler ---
  bool on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer);

  // Kills the long-running cross-shard scripts on this node. Returns false if there are none.
  bool kill_scripts();
  void stop();
  // Summed over all shards.
  [[nodiscard]] RouterStatus status() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::router
