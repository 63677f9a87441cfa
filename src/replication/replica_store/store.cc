#include "replication/replica_store/store.h"

#include "base/planted_bug.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica_store/internal/store_impl.h"

#include <utility>

namespace ostraka::store {

Store::Store(Environment environment, Options options)
    : impl_(std::make_unique<Impl>(environment, std::move(options))) {}

Store::~Store() = default;

Store::Impl& Store::exclusive() const {
  impl_->stop_reactors();
  return *impl_;
}

void Store::set_listener(StoreListener* listener) { impl_->set_listener(listener); }

void Store::set_sessions(replica::SessionListener* sessions) { exclusive().set_sessions(sessions); }

base::Status Store::start() { return exclusive().start(); }

base::Result<bool> Store::has_shard(model::ShardId shard) { return exclusive().has_shard(shard); }

base::Status Store::open_shard(model::ShardId shard,
                               const std::shared_ptr<const model::Configuration>& initial,
                               const kv::StateMachineOptions& state) {
  return exclusive().open_shard(shard, initial, {}, state);
}

base::Status Store::open_keyspace_shard(model::ShardId shard,
                                        const std::shared_ptr<const model::Configuration>& initial,
                                        const std::optional<model::ShardBounds>& bounds,
                                        kv::StateMachineOptions state) {
  // The other replicas may still show a split that the engine has lost. An empty replica of the
  // child would take the place of the replica that the replay of the split recreates.
  if (!exclusive().checkpoints().is_loaded() && !exclusive().has_shard(shard).value_or(false)) {
    return base::fail(base::ErrorCode::busy, "the replicas are reloading their state");
  }
  state.learns_bounds = true;
  return exclusive().open_shard(shard, initial, bounds, state);
}

std::vector<model::ShardId> Store::stored_keyspace_shards() {
  return exclusive().stored_keyspace_shards();
}

bool Store::has_lost_state(model::ShardId shard) { return exclusive().has_lost_state(shard); }

void Store::delete_keyspace_shard(model::ShardId shard) {
  exclusive().delete_keyspace_shard(shard);
}

std::vector<model::ShardId> Store::shards_needing_checkpoint() {
  return exclusive().log_only().shards_needing_checkpoint();
}

base::Status Store::load_checkpoint(model::ShardId shard, replica::LogPosition position,
                                    const model::ShardBounds& bounds,
                                    const std::function<void(port::WriteBatch&)>& put_rows) {
  return exclusive().log_only().load_checkpoint(shard, position, bounds, put_rows);
}

const std::string& Store::default_engine() const { return impl_->options().protocol_engine; }

void Store::examine_replica(
    model::ShardId shard,
    std::move_only_function<void(base::Result<ReplicaProgress>)> on_examined) {
  exclusive().unsafe_recoveries().examine(shard, std::move(on_examined));
}

void Store::recover_as(model::ShardId shard, model::ShardId successor, const model::Member& alone,
                       std::move_only_function<void(base::Status)> on_done,
                       std::vector<port::LogEntry> tail) {
  exclusive().unsafe_recoveries().begin(shard, successor, alone, std::move(on_done),
                                        std::move(tail));
}

bool Store::complete_salvage(model::ShardId shard) {
  return exclusive().deferred_logs().complete(shard);
}

std::map<model::ShardId, base::Error> Store::stalled_recoveries() {
  std::map<model::ShardId, base::Error> stalled;
  for (const auto& [shard, wait] : impl_->table_waits()) {
    if (wait->obstacle().has_value()) {
      stalled.emplace(shard, *wait->obstacle());
    }
  }
  return stalled;
}

void Store::skip_unreadable_writes(model::ShardId shard) {
  impl_->table_waits().at(shard)->skip_unreadable();
}

base::Status Store::quarantine(model::ShardId shard, model::LogIndex checked_at,
                               const std::string& reason) {
  return exclusive().quarantine(shard, checked_at, reason);
}

bool Store::is_diverged(model::ShardId shard) const { return impl_->is_diverged(shard); }

QuarantineStatus Store::quarantine_status() const { return impl_->quarantine_status(); }

bool Store::is_snapshot_failing(model::ShardId shard, model::NodeId to) const {
  return impl_->sender().is_failing(shard, to);
}

bool Store::is_deleting() const { return impl_->is_deleting(); }

void Store::set_suspended(bool suspended) { exclusive().set_suspended(suspended); }

void Store::set_suspended(std::vector<model::ShardId> sorted) {
  exclusive().set_departing(std::move(sorted));
}

void Store::set_timeouts(const model::Timeouts& timeouts) { exclusive().set_timeouts(timeouts); }

void Store::set_lease_reads(std::vector<model::ShardId> sorted) {
  impl_->set_lease_reads(std::move(sorted));
}

void Store::skip_missing_table(model::ShardId shard) {
  Impl& impl = exclusive();
  if (const replica::Replica& replica = *impl.find(shard); replica.leads()) {
    impl.log_only().on_missing_table(shard);
  } else {
    ask_for_snapshot(impl, shard, replica.applied().next());
  }
}

void Store::wake(model::ShardId shard) {
  if (HostedReplica* const hosted = impl_->hosted(shard); hosted != nullptr) {
    hosted->call([](replica::Replica& replica) { replica.wake(); });
  } else {
    impl_->wake_queue().add_wanted(shard);
  }
}

replica::Replica* Store::find(model::ShardId shard) {
  return (impl_->hosted(shard) == nullptr ? *impl_ : exclusive()).find(shard);
}

ReplicaProxy* Store::proxy(model::ShardId shard) const { return impl_->hosted(shard); }

bool Store::leads(model::ShardId shard) const {
  if (const HostedReplica* const hosted = impl_->hosted(shard); hosted != nullptr) {
    return hosted->leads();
  }
  const replica::Replica* const replica = impl_->find(shard);
  return replica != nullptr && replica->leads();
}

model::NodeId Store::leader(model::ShardId shard) const {
  if (const HostedReplica* const hosted = impl_->hosted(shard); hosted != nullptr) {
    return hosted->role().leader;
  }
  const replica::Replica* const replica = impl_->find(shard);
  return replica == nullptr ? model::NodeId() : replica->leader();
}

// A suspended replica may belong to a shard that has been recovered without it.
model::Term Store::term(model::ShardId shard) const {
  const HostedReplica* const hosted = impl_->hosted(shard);
  const replica::Replica* const replica =
      hosted != nullptr ? &hosted->replica() : impl_->find(shard);
  return replica == nullptr || impl_->is_suspended_for(shard) ? model::Term() : replica->term();
}

bool Store::is_executing_long_command(model::ShardId shard) const {
  HostedReplica* const hosted = impl_->hosted(shard);
  replica::Replica* const replica = hosted != nullptr ? &hosted->replica() : impl_->find(shard);
  return replica != nullptr && replica->state_machine().is_executing_long_command();
}

void Store::cancel_read(model::ShardId shard, replica::Read& read) {
  if (impl_->reactors() != nullptr && impl_->reactors()->cancel_read(read)) {
    return;
  }
  if (replica::Replica* const replica = find(shard); replica != nullptr) {
    replica->cancel_read(read);
  }
}

std::vector<model::ShardId> Store::shards() const { return exclusive().shards(); }

const std::vector<model::Member>& Store::members() const { return impl_->members(); }

replica::ClockFence& Store::fence() { return impl_->fence(); }

MemberStanding Store::introduce(const model::Member& node) { return exclusive().introduce(node); }

void Store::checkpoint(std::move_only_function<void(base::Status)> on_done) {
  exclusive().checkpointer().flush(std::move(on_done));
}

void Store::checkpoint_until(base::Instant deadline,
                             std::move_only_function<void(base::Status)> on_done) {
  exclusive().checkpointer().flush_until(deadline, std::move(on_done));
}

void Store::stop() { exclusive().stop(); }

void Store::halt_reactors() { impl_->halt_reactors(); }

void Store::on_protocol_message(peer::ReceivedMessage& received) {
  if (impl_->is_suspended_for(received.shard)) {
    return;
  }
  if (HostedReplica* const hosted = impl_->hosted(received.shard); hosted != nullptr) {
    hosted->call([&store = *impl_, copy = received](replica::Replica& replica) mutable {
      store.deliver(replica, copy);
    });
  } else if (replica::Replica* const replica = impl_->find(received.shard); replica != nullptr) {
    impl_->deliver(*replica, received);
  }
}

bool Store::on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                     base::ByteView body) {
  if (type != peer::FrameType::read_index_request) {
    return impl_->on_frame(from, type, shard, body);
  }
  const base::Result<replica::ReadIndexRequest> request = replica::decode_read_index_request(body);
  if (!request.has_value() || request->kind != replica::ReadIndexKind::term) {
    return impl_->on_frame(from, type, shard, body);
  }
  // Answered here, so that a read waits for no other reactor of this node.
  replica::ReadIndexReply reply;
  reply.kind = request->kind;
  reply.ticket = request->ticket;
  reply.term = request->term;
  reply.ok = term(shard) == request->term || planted(base::PlantedBug::replica_term_unchecked);
  std::string frame;
  encode(reply, frame);
  static_cast<void>(impl_->environment().transport.send_frame(
      from, peer::Channel::control, peer::FrameType::read_index_reply, shard, frame));
  return true;
}

void Store::on_connected(model::NodeId peer) { on_node_heard(peer); }

void Store::on_disconnected(model::NodeId peer, bool refused) {
  exclusive().on_disconnected(peer, refused);
}

void Store::on_node_silent(model::NodeId node) { exclusive().silence().on_silent(node); }

void Store::on_node_heard(model::NodeId node) {
  // Nodes are heard all the time, and usually nothing changes for the replicas.
  (impl_->is_silent(node) ? exclusive() : *impl_).silence().on_heard(node);
}

DiskUse Store::disk_use() const { return impl_->checkpoints().disk_use(); }

bool Store::is_out_of_space() const { return impl_->checkpoints().is_out_of_space(); }

base::Budget& Store::record_budget() { return impl_->record_budget(); }

bool Store::is_damaged() const { return impl_->is_damaged(); }

StoreStatus Store::status() const { return impl_->status(); }

}  // namespace ostraka::store
