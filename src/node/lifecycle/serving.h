// The serving phase: dispatches peer frames and store events to the components, and runs periodic
// work twice a second.
//
// Threads: one reactor.
#pragma once

#include "cluster/membership/clock_skew_monitor.h"
#include "node/lifecycle/node_context.h"
#include "node/peers/address_change.h"
#include "node/peers/peer_handshake.h"
#include "node/peers/peer_monitor.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <memory>
#include <string>

namespace ostraka::node {

class Serving final : public peer::TransportHandler,
                      public store::StoreListener,
                      public cluster::ShardAgent::Listener {
 public:
  explicit Serving(NodeContext& node);

  // Called when the node is open. The meta shard may open later, once the cluster has formed.
  void begin();
  void stop() { housekeeping_->disarm(); }

  // peer::TransportHandler
  void on_protocol_message(peer::ReceivedMessage& received) override;
  void on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body) override;
  void on_connected(model::NodeId peer) override;
  void on_disconnected(model::NodeId peer, bool refused) override;
  // store::StoreListener
  void on_role(model::ShardId shard, const protocol::RoleChange& change) override;
  void on_removed(model::ShardId shard) override;
  void on_closed(replica::Replica& copy) override { node_.closed_replicas.add(copy); }
  void on_merge(model::ShardId shard, model::ShardId right) override {
    node_.parts.agent->on_merge(shard, right);
  }
  void on_split(model::ShardId shard, model::ShardId child) override {
    node_.parts.agent->on_split(shard, child);
  }
  void on_stopped(model::ShardId shard, const base::Error& reason) override;
  void on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) override {
    node_.listener.on_state_hash(shard, index, hash);
  }
  void on_install_waits(model::ShardId shard, const base::Error& reason) override;
  void on_snapshots_fail(model::ShardId shard, model::NodeId to,
                         const base::Error& reason) override;
  void on_checkpoint_failed(const base::Error& reason) override;
  void on_damage(const std::optional<base::Error>& damage) override;
  void on_log_damage(const base::Error& damage) override;
  void on_leader_health(model::ShardId shard, const replica::LeaderHealth& leader_health) override;
  [[nodiscard]] model::ClusterVersion target_cluster_version(model::ShardId shard) const override;
  // cluster::ShardAgent::Listener
  void on_leader_heard(model::ShardId shard) override;
  void on_directory(const model::Directory& directory) override;
  void on_routed() override;
  void on_leader_tick(const model::Directory& directory) override;
  void on_version_checked(bool supports_keyspaces) override;

 private:
  void run_housekeeping();
  void look_for_leader(const replica::Replica& replica);
  void announce_members();
  [[nodiscard]] std::string own_address_found() const;

  NodeContext& node_;
  PeerMonitor peer_monitor_;
  PeerHandshake handshake_;
  AddressChange address_change_;
  std::unique_ptr<port::Timer> housekeeping_;
  cluster::ClockSkewMonitor clock_skew_monitor_;
  base::Instant no_leader_since_;
  bool had_leader_ = false;  // at the last role change
};

}  // namespace ostraka::node
