#include "store/store.h"

#include "store/internal/store_impl.h"

#include <utility>

namespace ostraka::store {

Store::Store(Environment environment, Options options)
    : impl_(std::make_unique<Impl>(environment, std::move(options))) {}

Store::~Store() = default;

void Store::set_listener(StoreListener* listener) { impl_->set_listener(listener); }

void Store::set_sessions(replica::SessionListener* sessions) { impl_->set_sessions(sessions); }

base::Status Store::start() { return impl_->start(); }

base::Result<bool> Store::has_shard(model::ShardId shard) { return impl_->has_shard(shard); }

base::Status Store::open_shard(model::ShardId shard,
                               const std::shared_ptr<const model::Configuration>& initial,
                               const kv::StateMachineOptions& state) {
  return impl_->open_shard(shard, initial, {}, state);
}

base::Status Store::open_keyspace_shard(model::ShardId shard,
                                        const std::shared_ptr<const model::Configuration>& initial,
                                        const std::optional<model::ShardBounds>& bounds,
                                        kv::StateMachineOptions state) {
  state.learns_bounds = true;
  return impl_->open_shard(shard, initial, bounds, state);
}

std::vector<model::ShardId> Store::stored_keyspace_shards() {
  return impl_->stored_keyspace_shards();
}

bool Store::has_lost_state(model::ShardId shard) { return impl_->has_lost_state(shard); }

void Store::delete_keyspace_shard(model::ShardId shard) { impl_->delete_keyspace_shard(shard); }

void Store::examine_replica(
    model::ShardId shard,
    std::move_only_function<void(base::Result<ReplicaProgress>)> on_examined) {
  impl_->unsafe_recoveries().examine(shard, std::move(on_examined));
}

void Store::recover_as(model::ShardId shard, model::ShardId successor, const model::Member& alone,
                       std::move_only_function<void(base::Status)> on_done) {
  impl_->unsafe_recoveries().begin(shard, successor, alone, std::move(on_done));
}

base::Status Store::quarantine(model::ShardId shard, model::LogIndex checked_at,
                               const std::string& reason) {
  return impl_->quarantine(shard, checked_at, reason);
}

bool Store::is_diverged(model::ShardId shard) const { return impl_->is_diverged(shard); }

QuarantineStatus Store::quarantine_status() const { return impl_->quarantine_status(); }

bool Store::is_deleting() const { return impl_->is_deleting(); }

void Store::set_suspended(bool suspended) { impl_->set_suspended(suspended); }

void Store::set_suspended(std::vector<model::ShardId> sorted) {
  impl_->set_departing(std::move(sorted));
}

void Store::wake(model::ShardId shard) { impl_->wake_queue().add_wanted(shard); }

replica::Replica* Store::find(model::ShardId shard) { return impl_->find(shard); }

std::vector<model::ShardId> Store::shards() const { return impl_->shards(); }

const std::vector<model::Member>& Store::members() const { return impl_->members(); }

replica::ClockFence& Store::fence() { return impl_->fence(); }

MemberStanding Store::introduce(const model::Member& node) { return impl_->introduce(node); }

void Store::checkpoint(std::move_only_function<void(base::Status)> on_done) {
  impl_->checkpointer().flush(std::move(on_done));
}

void Store::checkpoint_until(base::Instant deadline,
                             std::move_only_function<void(base::Status)> on_done) {
  impl_->checkpointer().flush_until(deadline, std::move(on_done));
}

void Store::stop() { impl_->stop(); }

void Store::on_protocol_message(peer::ReceivedMessage& received) {
  if (impl_->is_suspended_for(received.shard)) {
    return;
  }
  if (replica::Replica* replica = impl_->find(received.shard);
      replica != nullptr && !impl_->is_meant_for_predecessor(*replica, received)) {
    replica->on_message(received.message, received.payloads);
  }
}

bool Store::on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                     base::ByteView body) {
  return impl_->on_frame(from, type, shard, body);
}

void Store::on_connected(model::NodeId peer) { impl_->silence().on_heard(peer); }

void Store::on_disconnected(model::NodeId peer, bool refused) {
  impl_->on_disconnected(peer, refused);
}

void Store::on_node_silent(model::NodeId node) { impl_->silence().on_silent(node); }

void Store::on_node_heard(model::NodeId node) { impl_->silence().on_heard(node); }

DiskUse Store::disk_use() const { return impl_->checkpoints().disk_use(); }

bool Store::is_out_of_space() const { return impl_->checkpoints().is_out_of_space(); }

base::Budget& Store::record_budget() { return impl_->record_budget(); }

bool Store::is_damaged() const { return impl_->is_damaged(); }

StoreStatus Store::status() const { return impl_->status(); }

}  // namespace ostraka::store
