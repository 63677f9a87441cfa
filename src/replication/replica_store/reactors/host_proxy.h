// The store, as the replicas of another reactor see it.
//
// An event that changes the store's state waits until the reactors are stopped, and is handled
// before the store does anything else. The store therefore never sees a replica that is ahead of
// its events. Splits and merges are applied only during a stop, so their calls are direct.
//
// Threads: the replicas' reactor.
#pragma once

#include "replication/replica/listener.h"
#include "replication/replica_store/reactors/reactor_link.h"

#include <cstdint>
#include <deque>

namespace ostraka::store {

class HostProxy final : public replica::Host {
 public:
  explicit HostProxy(ReactorLink& link) : link_(link), host_(link.node.host) {}

  // As in Mailbox.
  void begin_bypass();
  void end_bypass() { is_bypassed_ = false; }

  void on_role(model::ShardId shard, const protocol::RoleChange& change) override;
  void on_members(model::ShardId shard) override;
  void on_send_snapshot(model::ShardId shard, const protocol::SendSnapshot& request) override;
  void on_install_snapshot(model::ShardId shard, const protocol::SnapshotMeta& meta) override;
  void on_discard_snapshot(model::ShardId shard) override;
  void on_removed(model::ShardId shard) override;
  void on_stopped(model::ShardId shard, const base::Error& reason) override;
  void on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) override;
  void on_split(model::ShardId shard, model::ShardId child) override;
  [[nodiscard]] base::Status prepare_absorb(model::ShardId shard, model::ShardId right,
                                            model::LogIndex frozen_at) override;
  void on_absorbed(model::ShardId shard, model::ShardId right) override;
  void on_apply_undone(model::ShardId shard) override;
  void on_damaged(model::ShardId shard, const base::Error& error) override;
  void on_leader_health(model::ShardId shard, const replica::LeaderHealth& leader_health) override;
  [[nodiscard]] model::ClusterVersion target_cluster_version(
      model::ShardId /*shard*/) const override {
    return link_.node.target_version;
  }
  // The set of silent nodes changes only during a stop.
  [[nodiscard]] bool is_silent(model::NodeId node) const override { return host_.is_silent(node); }

 private:
  struct Event {
    model::ShardId shard;
    port::Closure handle;
  };

  void at_next_stop(model::ShardId shard, port::Closure handle);
  [[nodiscard]] replica::Host& stopped_host() const;

  ReactorLink& link_;
  replica::Host& host_;
  std::deque<Event> events_;
  bool is_bypassed_ = false;
};

}  // namespace ostraka::store
