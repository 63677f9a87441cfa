#include "cluster/agent/replica_shard.h"

namespace ostraka::cluster {

model::NodeId ReplicaShard::leader() const {
  const model::NodeId leader = store_.leader(shard_);
  return leader.is_none() || is_disconnected(leader) ? reports_.leader_of(shard_) : leader;
}

model::Term ReplicaShard::term() const {
  const replica::Replica* const meta_shard = store_.find(model::kMetaShard);
  const bool is_understood = meta_shard != nullptr && meta_shard->cluster_version() >=
                                                          model::kClusterVersionReadsWithoutClocks;
  return is_understood ? store_.term(shard_) : model::Term();
}

bool ReplicaShard::is_executing_long_command() const {
  return store_.is_executing_long_command(shard_);
}

// A removed learner receives no more messages and never campaigns, so it names a stale leader until
// it is deleted.
bool ReplicaShard::is_disconnected(model::NodeId leader) const {
  const auto heard = reports_.heard().find(shard_);
  if (heard == reports_.heard().end() || heard->second.leader == leader || leads()) {
    return false;
  }
  const store::ReplicaProxy* const proxy = store_.proxy(shard_);
  return heard->second.report.term >
         (proxy != nullptr ? proxy->role().term : store_.find(shard_)->protocol().status().term);
}

const model::Partition* ReplicaShard::partition() {
  if (!partition_.has_value() && shard_ != model::kMetaShard) {
    if (const kv::StateMachine* const local = state(); local != nullptr) {
      partition_ = local->bounds().transform([](const auto& bounds) { return bounds.partition; });
    }
  }
  return partition_.has_value() ? &*partition_ : nullptr;
}

base::Status ReplicaShard::submit_commands(model::SessionId session, model::Serial first_serial,
                                           model::Serial acknowledged,
                                           std::span<const base::ByteView> commands) {
  const model::Partition* const sampled = partition();
  store::ReplicaProxy* const proxy = store_.proxy(shard_);
  replica::Replica* const replica = proxy == nullptr ? store_.find(shard_) : nullptr;
  if (proxy == nullptr && replica == nullptr) {
    return base::fail(base::ErrorCode::not_leader);
  }
  for (std::size_t i = 0; sampled != nullptr && i < commands.size(); ++i) {
    samples_[shard_].note(commands[i], *sampled);
  }
  if (proxy == nullptr) {
    return replica->submit_commands(session, first_serial, acknowledged, commands);
  }
  proxy->submit_commands(session, first_serial, acknowledged, commands);
  return {};
}

base::Status ReplicaShard::register_session(model::SessionId session) {
  if (store::ReplicaProxy* const proxy = store_.proxy(shard_); proxy != nullptr) {
    proxy->register_session(session);
    return {};
  }
  replica::Replica* const replica = store_.find(shard_);
  return replica == nullptr ? base::fail(base::ErrorCode::not_leader)
                            : replica->register_session(session);
}

void ReplicaShard::expect_command() {
  if (store::ReplicaProxy* const proxy = store_.proxy(shard_); proxy != nullptr) {
    proxy->expect_command();
  } else if (replica::Replica* const replica = store_.find(shard_); replica != nullptr) {
    replica->expect_command();
  }
}

void ReplicaShard::read(replica::Read& read) {
  const model::Partition* const sampled = partition();
  store::ReplicaProxy* const proxy = store_.proxy(shard_);
  replica::Replica* const replica = proxy == nullptr ? store_.find(shard_) : nullptr;
  if (proxy == nullptr && replica == nullptr) {
    read.complete(base::fail(base::ErrorCode::not_leader));
    return;
  }
  if (sampled != nullptr) {
    samples_[shard_].note(read.command.view(), *sampled);
  }
  if (proxy == nullptr) {
    replica->read(read);
  } else {
    proxy->read(read);
  }
}

base::WallTime ReplicaShard::log_time_now() const {
  const replica::Replica* const replica = store_.find(shard_);
  return replica == nullptr ? base::WallTime{} : replica->log_time_now();
}

kv::StateMachine* ReplicaShard::state() {
  replica::Replica* const replica = store_.find(shard_);
  return replica == nullptr || replica->is_log_only() ? nullptr : &replica->state_machine();
}

std::optional<replica::LogPosition> ReplicaShard::applied() {
  const store::ReplicaProxy* const proxy = store_.proxy(shard_);
  return proxy == nullptr ? Shard::applied() : proxy->applied_at_last_read();
}

}  // namespace ostraka::cluster
