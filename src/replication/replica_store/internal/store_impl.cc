#include "replication/replica_store/internal/store_impl.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "model/replication_descriptor.h"
#include "protocol/engines/engines.h"
#include "replication/replica/membership_target.h"
#include "storage/tables/table_fetcher.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::store {
namespace {

constexpr base::Duration kOpenChildRetry = base::Duration::milliseconds(20);
// How long the right shard of a merge has to catch up.
constexpr base::Duration kNeighbourTimeout = base::Duration::seconds(10);
constexpr base::Duration kSnapshotRequestInterval = base::Duration::seconds(2);
// Merges within this period share one checkpoint.
constexpr base::Duration kMergesTogether = base::Duration::seconds(1);

bool has_other_reactors(const Environment& environment) {
  return environment.reactors != nullptr && environment.reactors->size() > 1;
}

}  // namespace

Store::Impl::Impl(Environment environment, Options options)
    : main_executor_(environment.executor),
      stopping_executor_(main_executor_, [this] { stop_reactors(); }),
      environment_{
          .executor = has_other_reactors(environment) ? stopping_executor_ : main_executor_,
          .engine = environment.engine,
          .log = environment.log,
          .files = environment.files,
          .transport = environment.transport,
          .scripts = environment.scripts,
          .reactors = environment.reactors,
          .tables = environment.tables},
      options_(std::move(options)),
      budgets_(options_.shared),
      link_(environment_.transport, departing_),
      promises_(main_executor_, link_, options_.protocol.lease, options_.seed),
      services_({options_.self, main_executor_, link_, members_, options_.replica,
                 options_.protocol, options_.clock_offset_max}),
      reactors_(make_reactors()),
      sender_(*this),
      receiver_(*this),
      checkpointer_(
          *this, sender_, budgets_.kept_log,
          [this](const base::Error& error) {
            if (listener_ != nullptr) {
              listener_->on_checkpoint_failed(error);
            }
          },
          [this] { return rollback_.reload(data_shards_); }),
      repair_(*this,
              [this](const std::optional<base::Error>& damage) {
                if (listener_ != nullptr) {
                  listener_->on_damage(damage);
                }
              }),
      scrubber_(*this),
      deletions_(*this),
      rollback_(*this,
                [this](model::ShardId shard, bool leaves_tombstone) {
                  deletions_.begin(shard, leaves_tombstone);
                }),
      unsafe_recoveries_(
          *this, [this](model::ShardId shard, model::ShardId child) { expect_child(shard, child); },
          [this](model::ShardId shard) { deletions_.begin(shard); }),
      deferred_logs_(
          *this,
          [this](model::ShardId shard, model::ShardId child) {
            expect_child(shard, child);
            open_new_shards();  // a closed replica that the directory lacks would be deleted
          }),
      wake_queue_(*this),
      silence_(*this, wake_queue_),
      new_shards_timer_(environment_.executor.make_timer([this] { open_new_shards(); })),
      merged_timer_(environment_.executor.make_timer([this] { checkpoint_merges(); })) {
  if (!options_.protocol_factory) {
    options_.protocol_factory = [this](const ProtocolParts& parts) {
      return model::descriptor_of(parts.shard).uses_consensus_engine
                 ? engine_of(parts.shard).make(parts)
                 : protocol::make_primary_backup(parts);
    };
  }
}

std::unique_ptr<ShardReactors> Store::Impl::make_reactors() {
  if (!has_other_reactors(environment_)) {
    return nullptr;
  }
  return std::make_unique<ShardReactors>(NodeParts{.reactors = *environment_.reactors,
                                                   .log = environment_.log,
                                                   .peers = promises_,
                                                   .host = *this,
                                                   .fence = services_.fence,
                                                   .tables = environment_.tables,
                                                   .stop_reactors = [this] { stop_reactors(); }},
                                         environment_.engine, members_, options_);
}

void Store::Impl::stop_reactors() {
  if (reactors_ != nullptr) {
    reactors_->stop();
  }
}

void Store::Impl::halt_reactors() {
  if (reactors_ != nullptr) {
    reactors_->halt();
  }
}

base::Status Store::Impl::start() {
  port::FileSystem& files = environment_.files;
  OSTRAKA_TRY(files.remove_tree(options_.snapshot_folder));
  OSTRAKA_TRY(files.make_directory(options_.snapshot_folder));
  OSTRAKA_TRY(files.sync_directory("."));
  OSTRAKA_TRY(quarantine_.start());
  checkpointer_.start();
  scrubber_.start();
  return {};
}

base::Result<bool> Store::Impl::has_shard(model::ShardId shard) {
  const std::vector<model::ShardId> logged = environment_.log.shards();
  if (std::find(logged.begin(), logged.end(), shard) != logged.end()) {
    return true;
  }
  return has_state(shard);
}

// A shard that was split off just before a crash has a state but no log yet.
std::vector<model::ShardId> Store::Impl::stored_keyspace_shards() {
  std::set<model::ShardId> found;
  for (const model::ShardId shard : environment_.log.shards()) {
    found.insert(shard);
  }
  for (const model::ShardId shard :
       kv::shards_in(environment_.engine).value_or(std::vector<model::ShardId>())) {
    found.insert(shard);
  }
  std::erase_if(found, [this](model::ShardId shard) {
    return shard == model::kMetaShard || shard == options_.external_log ||
           deletions_.is_deleting(shard) || unsafe_recoveries_.is_running(shard);
  });
  return {found.begin(), found.end()};
}

std::map<model::ShardId, TableWait*> Store::Impl::table_waits() {
  std::map<model::ShardId, TableWait*> waits;
  unsafe_recoveries_.add_waits(waits);
  deferred_logs_.add_waits(waits);
  return waits;
}

void Store::Impl::on_split(model::ShardId shard, model::ShardId child) {
  rollback_.note_split(shard, child, find(shard)->applied().next());
  // A replay at start-up cannot wait for the object store, so the child must not depend on one.
  if (model::has_shared_storage(shard)) {
    awaited_checkpoints_[shard] = find(shard)->applied().next();
  }
  expect_child(shard, child);
}

void Store::Impl::expect_child(model::ShardId shard, model::ShardId child) {
  new_shards_.emplace_back(shard, child);
  // In a separate turn, because the parent is in the middle of an apply.
  new_shards_timer_->arm(environment_.executor.now());
  if (!is_kept(shard)) {
    merged_timer_->arm(environment_.executor.now());  // clients wait for the child
  }
}

// The child's state need not be durable before its log begins: the initial state is written to the
// engine first, so any checkpoint with later data contains it too. After a crash before the first
// checkpoint, only the child's log exists. The parent's log still has the split, its replay
// recreates the same state, and only then is the child opened.
void Store::Impl::open_new_shards() {
  for (const auto& [shard, child] : std::exchange(new_shards_, {})) {
    const bool waits = !planted(base::PlantedBug::store_child_before_state);
    replica::Replica* const parent = find(shard);
    const bool is_written =
        waits && (parent == nullptr || parent->write_out() == parent->applied());
    // The child was deleted, or discarded with its parent's unwritten state. If it stayed in the
    // list, it could never be created as a new replica.
    if (find(child) != nullptr || (is_written && !has_state(child).value_or(true))) {
      continue;
    }
    const bool is_there = !waits || (is_kept(shard) && has_state(child).value_or(false));
    // If the child fails to open, the component that follows the directory retries and reports why.
    if (!is_there) {
      new_shards_.emplace_back(shard, child);  // the engine rejects writes for now
    } else if (open_shard(child, nullptr, {}, keyspace_shard_options_).has_value() &&
               listener_ != nullptr) {
      listener_->on_split(shard, child);
    }
  }
  if (!new_shards_.empty()) {
    new_shards_timer_->arm(environment_.executor.now() + kOpenChildRetry);
  }
}

// A node that gave up a shard returns to it as a learner, and has forgotten what its old replica
// acknowledged. A candidate that asks the empty replica for a vote is counting it as the old voter.
// A heartbeat that names an old acknowledgement would look like a lost log. Other empty replicas,
// those that missed a split, may be voters and may be needed.
bool Store::Impl::is_meant_for_predecessor(const replica::Replica& copy,
                                           const peer::ReceivedMessage& received) {
  const protocol::Message& message = received.message;
  const bool uses_consensus = model::descriptor_of(received.shard).uses_consensus_engine;
  const protocol::Engine& engine = engine_of(received.shard);
  const bool is_vote_request =
      uses_consensus &&
      std::ranges::find(engine.vote_request_kinds, message.kind) != engine.vote_request_kinds.end();
  const bool names_acknowledgement =
      message.kind == (uses_consensus ? engine.heartbeat : protocol::primary_backup_heartbeat()) &&
      !message.hint_index.is_none();
  // An empty backup already has its members from the directory.
  const auto is_empty = [uses_consensus](const protocol::Protocol& state) {
    return state.configuration().voters.empty() ||
           (!uses_consensus && state.commit_index().is_none() &&
            state.status().last_index.is_none());
  };
  return (is_vote_request || names_acknowledgement) && is_empty(copy.protocol()) &&
         data_shards_.contains(received.shard) &&
         kv::had_replica(environment_.engine, received.shard).value_or(true);
}

void Store::Impl::deliver(replica::Replica& replica, peer::ReceivedMessage& received) {
  if (!is_meant_for_predecessor(replica, received)) {
    replica.on_message(received.message, received.payloads);
  }
}

bool Store::Impl::has_lost_state(model::ShardId shard) {
  return model::descriptor_of(shard).uses_consensus_engine &&
         !kv::has_replica_tombstone(environment_.engine, shard).value_or(false) &&
         !kv::had_replica(environment_.engine, shard).value_or(false);
}

bool Store::Impl::has_frozen(model::ShardId right, model::LogIndex frozen_at) {
  replica::Replica* copy = find(right);
  return copy != nullptr && !receiver_.is_receiving(right) && copy->write_out() >= frozen_at &&
         copy->state_machine().freeze().has_value();
}

// The right shard's replica may lag, or be replaying its log after a restart. If its group
// disappears before it catches up, only a snapshot of the left shard helps.
base::Status Store::Impl::prepare_absorb(model::ShardId shard, model::ShardId right,
                                         model::LogIndex frozen_at) {
  if (!receiver_.is_installing(shard) && has_frozen(right, frozen_at)) {
    waiting_.erase(shard);
    return {};
  }
  const base::Instant now = environment_.executor.now();
  Waiting& waiting = waiting_.try_emplace(shard, Waiting{.since = now}).first->second;
  replica::Replica& own = *find(shard);
  if (now - waiting.since >= kNeighbourTimeout &&
      now - waiting.requested_at >= kSnapshotRequestInterval && !own.leader().is_none() &&
      !own.leads()) {
    waiting.requested_at = now;
    ask_for_snapshot(*this, shard, own.applied().next());
  }
  return base::fail(base::ErrorCode::busy, "the other shard is not here yet");
}

void Store::Impl::on_absorbed(model::ShardId shard, model::ShardId right) {
  find(right)->state_machine().relinquish_keys();
  if (awaited_checkpoints_.empty()) {
    merged_timer_->arm(environment_.executor.now() + kMergesTogether);
  }
  awaited_checkpoints_[shard] = find(shard)->applied().next();
  rollback_.note_merge(shard, right, awaited_checkpoints_[shard]);
  if (listener_ != nullptr) {
    listener_->on_merge(shard, right);
  }
}

// Replaying a merge needs the right shard's group, which is removed soon after the merge.
void Store::Impl::checkpoint_merges() {
  checkpointer_.flush([this](const base::Status&) {
    std::erase_if(awaited_checkpoints_, [this](const auto& each) { return is_kept(each.first); });
    if (!awaited_checkpoints_.empty() && !stopped_) {
      merged_timer_->arm(environment_.executor.now() + kMergesTogether);
    }
  });
}

// A child whose log is here must be recreated from this shard's log alone (apply_splits), before
// the right shard that a merge needs is open. No child is therefore opened after a merge that might
// have to be replayed.
bool Store::Impl::is_kept(model::ShardId shard) const {
  const auto merge = awaited_checkpoints_.find(shard);
  return merge == awaited_checkpoints_.end() || checkpointer_.flushed(shard) >= merge->second;
}

base::Result<bool> Store::Impl::has_state(model::ShardId shard) {
  kv::StateMachineOptions options;
  options.cache_bytes = 0;
  kv::StateMachine state(shard, environment_.engine, options_.sessions, options);
  OSTRAKA_ASSIGN(const kv::AppliedState applied, state.load());
  return !applied.index.is_none();
}

std::unique_ptr<replica::Replica> Store::Impl::close(model::ShardId shard) {
  const auto found = replicas_.find(shard);
  if (found == replicas_.end()) {
    return nullptr;
  }
  std::unique_ptr<replica::Replica> closed = std::move(found->second);
  replicas_.erase(found);
  by_id_.erase(shard.value());
  data_shards_.erase(shard);
  waiting_.erase(shard);
  awaited_checkpoints_.erase(shard);
  checkpointer_.remove(shard);
  rollback_.on_closed(shard);
  sender_.forget(shard);
  receiver_.forget(shard);
  quarantine_.on_closed(shard);
  closed->stop();
  environment_.log.remove_listener(shard);  // or a full disk would call the destroyed replica
  if (reactors_ != nullptr) {
    reactors_->remove(shard);
  }
  if (listener_ != nullptr) {
    listener_->on_closed(*closed);
  }
  return closed;
}

void Store::Impl::stop() {
  stopped_ = true;
  new_shards_timer_->disarm();
  merged_timer_->disarm();
  checkpointer_.stop();
  repair_.stop();
  rollback_.stop();
  deferred_logs_.stop();
  log_only_.stop();
  scrubber_.stop();
  quarantine_.stop();
  silence_.stop();
  wake_queue_.stop();
  services_.stop();
  if (reactors_ != nullptr) {
    reactors_->stop_services();
  }
  for (auto& [shard, replica] : replicas_) {
    replica->stop();
  }
}

void Store::Impl::set_sessions(replica::SessionListener* sessions) {
  sessions_ = sessions;
  if (reactors_ != nullptr) {
    reactors_->set_sessions(sessions);
  }
  for (auto& [shard, replica] : replicas_) {
    if (hosted(shard) == nullptr) {
      replica->set_sessions(sessions);
    }
  }
}

std::vector<model::ShardId> Store::Impl::shards() const {
  std::vector<model::ShardId> shards;
  shards.reserve(replicas_.size());
  for (const auto& [shard, replica] : replicas_) {
    shards.push_back(shard);
  }
  return shards;
}

StoreStatus Store::Impl::status() const {
  StoreStatus status;
  status.checkpoints = checkpointer_.completed();
  status.snapshots_sent = sender_.sent();
  status.snapshots_installed = receiver_.installed();
  status.snapshots_sending = sender_.active();
  status.snapshots_receiving = receiver_.active();
  status.engine = environment_.engine.stats();
  status.damage = repair_.damage();
  status.repairs = repair_.completed();
  status.scrub = scrubber_.status();
  status.shared = budgets_.used();
  status.shared_max = options_.shared;
  status.clock = services_.fence.status();
  if (reactors_ != nullptr) {
    status.replicas_by_reactor = reactors_->replica_counts();
  }
  status.replicas_by_reactor.insert(
      status.replicas_by_reactor.begin(),
      replicas_.size() - (reactors_ == nullptr ? 0 : data_shards_.size()));
  return status;
}

bool Store::Impl::on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                           base::ByteView body) {
  if (type == peer::FrameType::snapshot_chunk) {
    stop_reactors();
    const base::Result<SnapshotChunk> chunk = decode_snapshot_chunk(body);
    // A damaged engine cannot be exported, and its repair must not wait for that.
    const bool is_unsaved =
        is_diverged(shard) && !quarantine_.awaits_snapshot(shard) && !is_damaged();
    if (chunk.has_value() && !is_departing(shard) && !is_unsaved) {
      receiver_.on_chunk(from, shard, *chunk);
    }
    return true;
  }
  if (type == peer::FrameType::snapshot_reply) {
    stop_reactors();
    const base::Result<SnapshotReply> reply = decode_snapshot_reply(body);
    if (reply.has_value() && reply->kind == ReplyKind::wanted) {
      sender_.on_wanted(from, shard, model::LogIndex(reply->sequence));
    } else if (reply.has_value()) {
      sender_.on_reply(from, *reply);
    }
    return true;
  }
  const bool request = type == peer::FrameType::read_index_request;
  if (!request && type != peer::FrameType::read_index_reply) {
    return false;
  }
  if (reactors_ != nullptr && (request ? reactors_->on_read_index_request(from, shard, body)
                                       : reactors_->on_read_index_reply(from, shard, body))) {
    return true;
  }
  if (replica::Replica* replica = find(shard); replica != nullptr && request) {
    replica->on_read_index_request(from, body);
  } else if (replica != nullptr) {
    replica->on_read_index_reply(from, body);
  }
  return true;
}

void Store::Impl::on_disconnected(model::NodeId peer, bool refused) {
  sender_.on_disconnected(peer);
  receiver_.on_disconnected(peer);
  if (refused) {
    for (auto& [shard, replica] : replicas_) {
      replica->on_peer_unreachable(peer);
    }
  }
  silence_.on_disconnected(peer, refused);
}

replica::Replica* Store::Impl::find(model::ShardId shard) {
  OSTRAKA_ASSERT(hosted(shard) == nullptr || reactors_->are_stopped(),
                 "a replica of another reactor is used only during a stop");
  return by_id_.find(shard.value());
}

void Store::Impl::on_installed(model::ShardId shard, model::LogIndex index) {
  quarantine_.on_replaced(shard, index);
  checkpointer_.set_flushed(shard, index);
}

void Store::Impl::on_install_waits(model::ShardId shard, const base::Error& reason) {
  if (listener_ != nullptr) {
    listener_->on_install_waits(shard, reason);
  }
}

void Store::Impl::on_snapshots_fail(model::ShardId shard, model::NodeId to,
                                    const base::Error& reason) {
  if (listener_ != nullptr) {
    listener_->on_snapshots_fail(shard, to, reason);
  }
}

void Store::Impl::on_replaced(model::ShardId shard, model::LogIndex index) {
  quarantine_.on_replaced(shard, index);
  checkpointer_.on_state_stored(shard, index);
}

base::Status Store::Impl::quarantine(model::ShardId shard, model::LogIndex checked_at,
                                     const std::string& reason) {
  OSTRAKA_TRY(quarantine_.begin(shard, checked_at, reason));
  sender_.forget(shard);  // outgoing snapshots hold the diverged state
  return {};
}

void Store::Impl::on_log_damage(const base::Error& damage) {
  if (listener_ != nullptr) {
    listener_->on_log_damage(damage);
  }
  checkpointer_.renew_log();
}

void Store::Impl::on_damaged(model::ShardId /*shard*/, const base::Error& error) {
  repair_.begin(error);
}

void Store::Impl::on_leader_health(model::ShardId shard,
                                   const replica::LeaderHealth& leader_health) {
  if (listener_ != nullptr) {
    listener_->on_leader_health(shard, leader_health);
  }
}

void Store::Impl::on_role(model::ShardId shard, const protocol::RoleChange& change) {
  if (listener_ != nullptr) {
    listener_->on_role(shard, change);
  }
}

// Keyspace shards name their members by id only.
void Store::Impl::on_members(model::ShardId shard) {
  if (!data_shards_.contains(shard)) {
    stop_reactors();  // their clock fences read the members
    report_members();
  } else {
    log_only_.on_members(shard);
  }
}

void Store::Impl::on_send_snapshot(model::ShardId shard, const protocol::SendSnapshot& request) {
  sender_.request(shard, request);
}

void Store::Impl::on_install_snapshot(model::ShardId shard, const protocol::SnapshotMeta& meta) {
  stop_reactors();
  receiver_.install(shard, meta);
}

void Store::Impl::on_discard_snapshot(model::ShardId shard) {
  stop_reactors();
  receiver_.discard(shard);
}

void Store::Impl::on_apply_undone(model::ShardId shard) {
  stop_reactors();
  rollback_.on_apply_undone(shard);
}

void Store::Impl::on_removed(model::ShardId shard) {
  if (listener_ != nullptr) {
    listener_->on_removed(shard);
  }
}

void Store::Impl::on_stopped(model::ShardId shard, const base::Error& reason) {
  if (listener_ != nullptr) {
    listener_->on_stopped(shard, reason);
  }
}

void Store::Impl::on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) {
  if (listener_ != nullptr) {
    listener_->on_state_hash(shard, index, hash);
  }
}

MemberStanding Store::Impl::introduce(const model::Member& node) {
  if (base::planted(base::PlantedBug::store_newest_members_only)) {
    return MemberStanding::member;
  }
  const MemberStanding standing = known_members_.introduce(node);
  report_members();
  return standing;
}

// Reports the nodes that the transport may talk to.
void Store::Impl::report_members() {
  std::vector<model::Member> possible;
  model::NodeId next;
  for (const auto& [shard, replica] : replicas_) {
    if (data_shards_.contains(shard)) {
      continue;
    }
    std::ranges::move(base::planted(base::PlantedBug::store_newest_members_only)
                          ? replica->protocol().configuration().voters
                          : replica->protocol().possible_members(),
                      std::back_inserter(possible));
    if (const auto agreed = replica->state_machine().configuration(); agreed != nullptr) {
      next = std::max(next, replica::next_node_id(*agreed));
    }
  }
  known_members_.set_known(std::move(possible), next);
  std::vector<model::Member> members = known_members_.all();
  // A joining node knows no members yet; the node has configured the transport directly.
  if (members.empty() || members == members_) {
    return;
  }
  members_ = std::move(members);
  environment_.transport.set_members(members_);
  if (listener_ != nullptr) {
    listener_->on_members(members_);
  }
}

}  // namespace ostraka::store
