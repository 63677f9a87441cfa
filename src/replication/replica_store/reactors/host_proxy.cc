#include "replication/replica_store/reactors/host_proxy.h"

#include "base/assert.h"
#include "replication/replica_store/reactors/hosted_replica.h"

#include <utility>

namespace ostraka::store {

void HostProxy::begin_bypass() {
  while (!events_.empty()) {
    Event event = std::move(events_.front());
    events_.pop_front();
    if (link_.node.find(event.shard) != nullptr) {  // an earlier event may have closed it
      event.handle();
    }
  }
  is_bypassed_ = true;
}

void HostProxy::at_next_stop(model::ShardId shard, port::Closure handle) {
  if (is_bypassed_) {
    handle();
    return;
  }
  events_.push_back({.shard = shard, .handle = std::move(handle)});
  link_.to_clients.send([&node = link_.node] { node.stop_reactors(); });
}

replica::Host& HostProxy::stopped_host() const {
  OSTRAKA_ASSERT(is_bypassed_, "an entry that involves the store is applied during a stop");
  return host_;
}

void HostProxy::on_role(model::ShardId shard, const protocol::RoleChange& change) {
  HostedReplica* const sender = link_.node.find(shard);
  OSTRAKA_ASSERT(sender != nullptr, "a closed replica keeps its role");
  sender->on_role_change(change);
  link_.to_clients.send([&node = link_.node, shard, change, number = sender->number()] {
    if (HostedReplica* const hosted = node.find(shard);
        hosted != nullptr && hosted->number() == number) {
      hosted->set_role(change);
    }
    node.host.on_role(shard, change);
  });
}

void HostProxy::on_members(model::ShardId shard) {
  link_.to_clients.send([&node = link_.node, shard] { node.host.on_members(shard); });
}

void HostProxy::on_send_snapshot(model::ShardId shard, const protocol::SendSnapshot& request) {
  const auto term = [this, shard] {
    return link_.node.find(shard)->replica().protocol().status().term;
  };
  // A snapshot that is sent in a later term would name this node as the leader of that term.
  at_next_stop(shard, [this, shard, request, term, requested_in = term()] {
    if (term() == requested_in) {
      host_.on_send_snapshot(shard, request);
    }
  });
}

void HostProxy::on_install_snapshot(model::ShardId shard, const protocol::SnapshotMeta& meta) {
  at_next_stop(shard, [this, shard, meta] { host_.on_install_snapshot(shard, meta); });
}

void HostProxy::on_discard_snapshot(model::ShardId shard) {
  at_next_stop(shard, [this, shard] { host_.on_discard_snapshot(shard); });
}

void HostProxy::on_apply_undone(model::ShardId shard) {
  at_next_stop(shard, [this, shard] { host_.on_apply_undone(shard); });
}

void HostProxy::on_damaged(model::ShardId shard, const base::Error& error) {
  at_next_stop(shard, [this, shard, error] { host_.on_damaged(shard, error); });
}

void HostProxy::on_removed(model::ShardId shard) {
  link_.to_clients.send([this, shard] { host_.on_removed(shard); });
}

void HostProxy::on_stopped(model::ShardId shard, const base::Error& reason) {
  link_.to_clients.send([this, shard, reason] { host_.on_stopped(shard, reason); });
}

void HostProxy::on_leader_health(model::ShardId shard, const replica::LeaderHealth& leader_health) {
  link_.to_clients.send(
      [this, shard, leader_health] { host_.on_leader_health(shard, leader_health); });
}

void HostProxy::on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) {
  stopped_host().on_state_hash(shard, index, hash);
}

void HostProxy::on_split(model::ShardId shard, model::ShardId child) {
  stopped_host().on_split(shard, child);
}

base::Status HostProxy::prepare_absorb(model::ShardId shard, model::ShardId right,
                                       model::LogIndex frozen_at) {
  return stopped_host().prepare_absorb(shard, right, frozen_at);
}

void HostProxy::on_absorbed(model::ShardId shard, model::ShardId right) {
  stopped_host().on_absorbed(shard, right);
}

}  // namespace ostraka::store
