#include "replication/replica_store/snapshot/snapshot_receiver.h"

#include "base/assert.h"
#include "base/hash.h"
#include "codec/cluster/directory.h"
#include "codec/log/configuration.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/recovery/rollback.h"
#include "replication/replica_store/repair/engine_replacement.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::store {
namespace {

constexpr base::Duration kInstallRetry = base::Duration::milliseconds(500);
// As for apply, a failed engine has ten seconds to reopen.
constexpr int kFailedInstallsMax = 20;

}  // namespace

struct SnapshotReceiver::Incoming {
  enum class State : std::uint8_t { streaming, sealing, staged, installing };
  State state = State::streaming;
  std::uint64_t transfer = 0;
  model::NodeId from;
  model::ShardId shard;
  model::Term leader_term;
  protocol::SnapshotMeta meta;
  std::optional<model::ShardBounds> bounds;
  std::shared_ptr<StagedSnapshot> work;
  std::uint64_t next_sequence = 1;
  std::size_t file = 0;
  std::uint64_t offset = 0;
  std::uint64_t checksum = 0;
  Purpose purpose = Purpose::install;
  bool waits = false;              // the installation failed and will be retried
  int failures = 0;                // consecutive, not counting a full disk
  bool has_met_damage = false;     // the damaged engine rejected the ingest
  bool awaits_new_engine = false;  // EngineReplacement installs it
};

SnapshotReceiver::SnapshotReceiver(Context& context)
    : context_(context),
      again_(context.environment().executor.make_timer([this] { try_again(); })) {}

SnapshotReceiver::~SnapshotReceiver() = default;

void SnapshotReceiver::on_chunk(model::NodeId from, model::ShardId shard,
                                const SnapshotChunk& chunk) {
  if (chunk.kind == ChunkKind::begin) {
    begin(from, shard, chunk);
    return;
  }
  Incoming* incoming = find(shard, chunk.transfer);
  if (incoming == nullptr || incoming->from != from) {
    // The transfer predates a restart or was already rejected, so the sender can stop.
    SnapshotReply refusal;
    refusal.kind = ReplyKind::failed;
    refusal.transfer = chunk.transfer;
    refusal.error = static_cast<std::uint16_t>(base::ErrorCode::not_found);
    reply(from, shard, refusal);
    return;
  }
  if (incoming->state != Incoming::State::streaming) {
    return;
  }
  if (chunk.sequence != incoming->next_sequence) {
    refuse(shard, base::ErrorCode::sequence_gap);
    return;
  }
  ++incoming->next_sequence;
  if (chunk.kind == ChunkKind::piece) {
    write_chunk(*incoming, chunk);
  } else {
    end(*incoming, chunk);
  }
}

void SnapshotReceiver::on_disconnected(model::NodeId peer) {
  std::vector<model::ShardId> broken;
  for (const auto& [shard, incoming] : incoming_) {
    if (incoming->from == peer && incoming->state == Incoming::State::streaming) {
      broken.push_back(shard);
    }
  }
  for (const model::ShardId shard : broken) {
    drop(shard);
  }
}

void SnapshotReceiver::forget(model::ShardId shard) {
  if (incoming_.contains(shard) && !is_installing(shard)) {
    drop(shard);
  }
}

bool SnapshotReceiver::is_installing(model::ShardId shard) const {
  const auto found = incoming_.find(shard);
  return found != incoming_.end() && found->second->state == Incoming::State::installing;
}

bool SnapshotReceiver::is_ingesting() const {
  return std::ranges::any_of(incoming_, [](const auto& each) {
    return each.second->state == Incoming::State::installing && !each.second->awaits_new_engine;
  });
}

bool SnapshotReceiver::absorbs(model::ShardId shard) const {
  return std::ranges::any_of(incoming_, [shard](const auto& each) {
    const std::vector<model::ShardId>& merged = each.second->work->merged;
    return std::ranges::find(merged, shard) != merged.end();
  });
}

// An installation that waits for space reserves its keys, or it would overwrite a newer replica.
bool SnapshotReceiver::may_install(const Incoming& incoming) const {
  const auto is_in_the_way = [&incoming](const auto& each) {
    const Incoming& other = *each.second;
    return other.state == Incoming::State::installing && other.bounds.has_value() &&
           (overlap(*other.bounds, *incoming.bounds) || !other.work->merged.empty());
  };
  // A replica that is being deleted is closed, so may_replace() does not see it. Its deletion is
  // repeated after a rollback, and would erase the keys that this snapshot has taken over.
  if (incoming.bounds.has_value() && context_.is_erasing_replicas() &&
      context_.find(incoming.shard)->state_machine().bounds() != incoming.bounds) {
    return false;
  }
  if (incoming.meta.configuration->is_log_only(context_.options().self) &&
      !incoming.bounds.has_value()) {
    return !context_.rollback().blocks_snapshot(incoming.shard) && !context_.awaits_child() &&
           !context_.find(incoming.shard)->state_machine().bounds().has_value();
  }
  return !incoming.bounds.has_value() || (!context_.rollback().blocks_snapshot(incoming.shard) &&
                                          may_replace(context_, incoming.shard, *incoming.bounds) &&
                                          std::ranges::none_of(incoming_, is_in_the_way));
}

// Determines the replaced ranges, once for all attempts.
void SnapshotReceiver::prepare(Incoming& incoming) {
  incoming.state = Incoming::State::installing;
  kv::StateMachine& state = context_.find(incoming.shard)->state_machine();
  state.wait_for_write();
  // For a keyspace shard, use the snapshot's bounds: the local replica's may be outdated.
  ReplacedRanges replaced = incoming.bounds.has_value()
                                ? replaced_by(context_, incoming.shard, *incoming.bounds)
                                : ReplacedRanges{.ranges = state.ranges(), .merged = {}};
  incoming.work->ranges = std::move(replaced.ranges);
  incoming.work->merged = std::move(replaced.merged);
}

void SnapshotReceiver::install(model::ShardId shard, const protocol::SnapshotMeta& meta) {
  const auto found = incoming_.find(shard);
  OSTRAKA_ASSERT(found != incoming_.end() && found->second->state == Incoming::State::staged,
                 "only a staged snapshot is installed");
  Incoming& incoming = *found->second;
  OSTRAKA_ASSERT(incoming.meta.index == meta.index,
                 "the installed snapshot is the staged snapshot");
  replica::Replica* replica = context_.find(shard);
  OSTRAKA_ASSERT(replica != nullptr, "the replica asks for it");
  prepare(incoming);
  try_to_install(incoming);
}

// The ingest is tried even on a damaged engine, because the replica is blocked until it has the
// snapshot, and the new engine may have to wait for it to apply a merge. A snapshot that replaces
// merged replicas has no alternative, because their state must be removed in the same step.
void SnapshotReceiver::try_to_install(Incoming& incoming) {
  EngineReplacement& replacement = context_.engine_replacement();
  if (replacement.is_running()) {
    // The new engine would miss anything written to the old engine now.
    incoming.work->note(base::fail(base::ErrorCode::busy, "damaged data is being replaced"));
    retry_later(incoming);
  } else if (context_.is_damaged() && incoming.has_met_damage && incoming.work->merged.empty()) {
    incoming.awaits_new_engine = true;
    replacement.add(incoming.shard,
                    {incoming.meta, incoming.bounds, incoming.work, [this, shard = incoming.shard] {
                       incoming_.at(shard)->awaits_new_engine = false;
                       on_ingested(shard);
                     }});
  } else {
    ingest(incoming);
  }
}

void SnapshotReceiver::ingest(Incoming& incoming) {
  const std::shared_ptr<StagedSnapshot> work = incoming.work;
  // The meta record is within the shard's own ranges, so the tables carry it.
  work->extra = context_.environment().engine.new_batch();
  for (const model::ShardId merged : work->merged) {
    // Its group, if still needed, continues without this replica.
    context_.close(merged).reset();
    kv::put_replica_tombstone(*work->extra, merged);
  }
  if (incoming.bounds.has_value()) {
    keep_absorbed(context_, incoming.shard, *incoming.bounds, *work->extra);
  }
  context_.environment().executor.run_blocking(
      context_.options().blocking_lane,
      [work] {
        work->note(work->engine.ingest_replacing(work->ranges, work->tables, *work->extra));
      },
      [work, then = guard_.wrap([this, shard = incoming.shard, purpose = incoming.purpose] {
        if (purpose == Purpose::install) {
          on_ingested(shard);
        } else {
          on_replaced(shard);
        }
      })]() mutable {
        work->extra.reset();
        then();
      });
}

void SnapshotReceiver::discard(model::ShardId shard) {
  const auto found = incoming_.find(shard);
  if (found == incoming_.end() || found->second->state != Incoming::State::staged) {
    return;
  }
  Incoming& incoming = *found->second;
  if ((context_.is_damaged() || context_.wants_snapshot(shard)) &&
      can_replay_from(*context_.find(shard), incoming.meta)) {
    repair_with(incoming);
    return;
  }
  // This replica already has that state, so the transfer counts as delivered.
  acknowledge(incoming);
  drop(shard);
}

void SnapshotReceiver::repair_with(Incoming& incoming) {
  const model::ShardId shard = incoming.shard;
  if (context_.engine_replacement().is_running()) {
    refuse(shard, base::ErrorCode::busy);
    return;
  }
  incoming.purpose = Purpose::repair;
  prepare(incoming);
  if (!context_.is_damaged() ||
      (incoming.bounds.has_value() && skips_merge(context_, shard, *incoming.bounds))) {
    // Writes of the replica after the ingest would mix its old state with the new state.
    context_.find(shard)->write_out();
    context_.find(shard)->pause_apply();
    ingest(incoming);
    return;
  }
  EngineReplacement::Snapshot snapshot{incoming.meta, incoming.bounds, incoming.work, nullptr};
  acknowledge(incoming);
  incoming_.erase(shard);
  context_.engine_replacement().add(shard, std::move(snapshot));
}

void SnapshotReceiver::on_replaced(model::ShardId shard) {
  const auto found = incoming_.find(shard);
  if (found == incoming_.end()) {
    return;
  }
  if (context_.find(shard) == nullptr) {  // closed meanwhile; its deletion waits for this
    drop(shard);
    return;
  }
  Incoming& incoming = *found->second;
  if (!incoming.work->status.has_value()) {
    const base::Error reason = incoming.work->status.error();
    if (incoming.work->merged.empty()) {
      refuse(shard, reason.code);  // another snapshot will be requested
      context_.checkpoints().reload();
    } else if (!is_retried(incoming, reason)) {
      // The merged replicas are closed. A later snapshot would leave their state in the engine.
      refuse(shard, reason.code);
      context_.find(shard)->fail(reason);
    }
    return;
  }
  const model::LogIndex index = incoming.meta.index;
  // A log-only replica had no keys, so the ingest has changed no other replica.
  const bool is_alone = context_.find(shard)->is_log_only() && incoming.work->merged.empty();
  complete(incoming);
  context_.on_replaced(shard, index);
  if (!is_alone || !context_.find(shard)->reload_state()) {
    context_.checkpoints().reload();
  }
}

void SnapshotReceiver::begin(model::NodeId from, model::ShardId shard, const SnapshotChunk& chunk) {
  SnapshotReply refusal;
  refusal.kind = ReplyKind::failed;
  refusal.transfer = chunk.transfer;
  base::Result<model::Configuration> configuration =
      codec::decode_configuration(chunk.configuration);
  if (context_.find(shard) == nullptr || chunk.sequence != 0 || !configuration.has_value()) {
    refusal.error = static_cast<std::uint16_t>(base::ErrorCode::malformed);
    reply(from, shard, refusal);
    return;
  }
  std::optional<model::ShardBounds> bounds;
  if (!chunk.bounds.empty()) {
    const base::Result<model::ShardBounds> decoded = codec::decode_bounds(chunk.bounds);
    if (!decoded.has_value()) {
      refusal.error = static_cast<std::uint16_t>(decoded.error().code);
      reply(from, shard, refusal);
      return;
    }
    bounds = *decoded;
  }
  // Such a snapshot would leave this replica's keys in the engine, without an owner.
  if (!bounds.has_value() && context_.find(shard)->state_machine().bounds().has_value()) {
    refusal.error = static_cast<std::uint16_t>(base::ErrorCode::snapshot_required);
    reply(from, shard, refusal);
    return;
  }
  const auto found = incoming_.find(shard);
  if (found != incoming_.end()) {
    const bool replace = found->second->state == Incoming::State::streaming &&
                         chunk.leader_term >= found->second->leader_term;
    if (replace) {
      drop(shard);
    }
  }
  // Snapshots that wait for a new engine do not count, because they wait for further snapshots.
  const auto active = std::ranges::count_if(
      incoming_, [](const auto& each) { return !each.second->awaits_new_engine; });
  if (incoming_.contains(shard) || active >= context_.options().snapshots_incoming_max) {
    refusal.error = static_cast<std::uint16_t>(base::ErrorCode::busy);
    reply(from, shard, refusal);
    return;
  }
  Environment& environment = context_.environment();
  auto incoming = std::make_unique<Incoming>();
  incoming->transfer = chunk.transfer;
  incoming->from = from;
  incoming->shard = shard;
  incoming->leader_term = chunk.leader_term;
  incoming->meta = {chunk.index, chunk.term,
                    std::make_shared<const model::Configuration>(*std::move(configuration))};
  incoming->bounds = std::move(bounds);
  const std::string& parent = context_.options().snapshot_folder;
  const std::string folder = parent + "/in-" + std::to_string(++last_folder_);
  incoming->work = std::make_shared<StagedSnapshot>(environment, parent, folder);
  for (const SnapshotChunk::File& file : chunk.files) {
    const std::string name = folder + "/" + std::to_string(incoming->work->tables.size());
    incoming->work->tables.push_back({file.family, name, file.bytes});
  }
  incoming_.emplace(shard, std::move(incoming));
}

void SnapshotReceiver::write_chunk(Incoming& incoming, const SnapshotChunk& chunk) {
  const std::vector<port::TableFile>& tables = incoming.work->tables;
  const bool fits = chunk.file == incoming.file && incoming.file < tables.size() &&
                    chunk.offset == incoming.offset && !chunk.bytes.empty() &&
                    chunk.bytes.size() <= tables[incoming.file].bytes - incoming.offset;
  if (!fits) {
    refuse(incoming.shard, base::ErrorCode::malformed);
    return;
  }
  incoming.checksum = base::hash64(chunk.bytes, incoming.checksum);
  const std::shared_ptr<StagedSnapshot> work = incoming.work;
  context_.environment().executor.run_blocking(
      context_.options().blocking_lane,
      [work, file = incoming.file, offset = incoming.offset, bytes = std::string(chunk.bytes)] {
        work->write(file, offset, bytes);
      },
      guard_.wrap([this, shard = incoming.shard, transfer = incoming.transfer,
                   sequence = chunk.sequence] { on_written(shard, transfer, sequence); }));
  incoming.offset += chunk.bytes.size();
  if (incoming.offset == tables[incoming.file].bytes) {
    ++incoming.file;
    incoming.offset = 0;
  }
}

void SnapshotReceiver::end(Incoming& incoming, const SnapshotChunk& chunk) {
  if (incoming.file != incoming.work->tables.size() || chunk.checksum != incoming.checksum) {
    refuse(incoming.shard, base::ErrorCode::corruption);
    return;
  }
  incoming.state = Incoming::State::sealing;
  const std::shared_ptr<StagedSnapshot> work = incoming.work;
  context_.environment().executor.run_blocking(
      context_.options().blocking_lane, [work] { work->seal(); },
      guard_.wrap([this, shard = incoming.shard, transfer = incoming.transfer] {
        on_sealed(shard, transfer);
      }));
}

// Usually a checkpoint is all that is missing, and that is cheaper than another transfer.
void SnapshotReceiver::on_sealed(model::ShardId shard, std::uint64_t transfer) {
  const Incoming* incoming = find(shard, transfer);
  if (incoming == nullptr || shard == model::kMetaShard ||
      !context_.rollback().blocks_snapshot(shard)) {
    on_staged(shard, transfer);
    return;
  }
  context_.checkpoints().flush(
      guard_.wrap([this, shard, transfer](const base::Status&) { on_staged(shard, transfer); }));
}

void SnapshotReceiver::on_written(model::ShardId shard, std::uint64_t transfer,
                                  std::uint64_t sequence) {
  Incoming* incoming = find(shard, transfer);
  if (incoming == nullptr) {
    return;
  }
  if (!incoming->work->status.has_value()) {
    refuse(shard, incoming->work->status.error().code);
    return;
  }
  SnapshotReply progress;
  progress.transfer = transfer;
  progress.sequence = sequence;
  reply(incoming->from, shard, progress);
}

void SnapshotReceiver::on_staged(model::ShardId shard, std::uint64_t transfer) {
  Incoming* incoming = find(shard, transfer);
  if (incoming == nullptr) {
    return;
  }
  replica::Replica* replica = context_.find(shard);
  if (!incoming->work->status.has_value() || replica == nullptr) {
    refuse(shard, replica == nullptr ? base::ErrorCode::shutting_down
                                     : incoming->work->status.error().code);
    return;
  }
  if (!may_install(*incoming)) {
    refuse(shard, base::ErrorCode::busy);
    return;
  }
  incoming->state = Incoming::State::staged;
  // Answered by install() or discard(), possibly from within the call.
  const protocol::SnapshotMeta meta = incoming->meta;
  replica->snapshot_received(incoming->from, incoming->leader_term, meta);
}

void SnapshotReceiver::on_ingested(model::ShardId shard) {
  const auto found = incoming_.find(shard);
  replica::Replica* replica = context_.find(shard);
  if (found == incoming_.end()) {
    return;
  }
  if (replica == nullptr) {  // closed meanwhile; its deletion removes the installed data too
    drop(shard);
    return;
  }
  Incoming& incoming = *found->second;
  base::Status status = incoming.work->status;
  if (status.has_value()) {
    const base::Result<kv::AppliedState> state = replica->state_machine().load();
    if (!state.has_value()) {
      status = std::unexpected(state.error());
    } else if (state->index != incoming.meta.index || state->term != incoming.meta.term) {
      status = base::fail(base::ErrorCode::corruption, "the snapshot is not what was announced");
    }
  }
  if (!status.has_value()) {
    const base::Error& reason = status.error();
    if (!is_retried(incoming, reason)) {
      refuse(shard, reason.code);
      replica->fail(reason);
    }
    return;
  }
  const protocol::SnapshotMeta meta = incoming.meta;
  complete(incoming);
  context_.on_installed(shard, meta.index);
  replica->snapshot_installed(meta);
}

// The protocol has decided to install the snapshot and cannot revoke that. A full disk may last,
// and must not stop the node with all its other shards.
bool SnapshotReceiver::is_retried(Incoming& incoming, const base::Error& error) {
  const bool is_transient =
      error.code == base::ErrorCode::disk_full || error.code == base::ErrorCode::busy;
  // An engine that cannot reopen for lack of space reports only that it is closed.
  incoming.failures =
      is_transient || context_.checkpoints().is_out_of_space() ? 0 : incoming.failures + 1;
  if (!is_transient &&
      (error.code != base::ErrorCode::io_error || incoming.failures > kFailedInstallsMax)) {
    incoming.has_met_damage = !incoming.work->status.has_value() && context_.is_damaged();
    if (!incoming.has_met_damage) {
      return false;
    }
  }
  context_.on_install_waits(incoming.shard, error);
  retry_later(incoming);
  return true;
}

void SnapshotReceiver::retry_later(Incoming& incoming) {
  incoming.waits = true;
  again_->arm(context_.environment().executor.now() + kInstallRetry);
}

void SnapshotReceiver::try_again() {
  std::vector<model::ShardId> waiting;
  for (const auto& [shard, incoming] : incoming_) {
    if (std::exchange(incoming->waits, false)) {
      waiting.push_back(shard);
    }
  }
  for (const model::ShardId shard : waiting) {
    Incoming& incoming = *incoming_.at(shard);
    const bool is_in_engine = std::exchange(incoming.work->status, {}).has_value();
    if (is_in_engine || context_.find(shard) == nullptr) {
      on_ingested(shard);
    } else {
      try_to_install(incoming);
    }
  }
}

void SnapshotReceiver::acknowledge(const Incoming& incoming) {
  SnapshotReply answer;
  answer.kind = ReplyKind::installed;
  answer.transfer = incoming.transfer;
  reply(incoming.from, incoming.shard, answer);
}

void SnapshotReceiver::complete(const Incoming& incoming) {
  ++installed_;
  acknowledge(incoming);
  const std::vector<model::ShardId> merged = std::move(incoming.work->merged);
  drop(incoming.shard);
  for (const model::ShardId other : merged) {
    context_.delete_keyspace_shard(other);
  }
}

void SnapshotReceiver::refuse(model::ShardId shard, base::ErrorCode code) {
  const auto found = incoming_.find(shard);
  OSTRAKA_ASSERT(found != incoming_.end(), "a transfer is refused once");
  SnapshotReply refusal;
  refusal.kind = ReplyKind::failed;
  refusal.transfer = found->second->transfer;
  refusal.error = static_cast<std::uint16_t>(code);
  reply(found->second->from, shard, refusal);
  drop(shard);
}

void SnapshotReceiver::drop(model::ShardId shard) {
  const auto found = incoming_.find(shard);
  remove_files(context_, found->second->work);
  incoming_.erase(found);
}

void SnapshotReceiver::reply(model::NodeId to, model::ShardId shard, const SnapshotReply& reply) {
  std::string frame;
  encode(reply, frame);
  // If the reply is lost, the sender times out.
  static_cast<void>(context_.environment().transport.send_frame(
      to, peer::Channel::control, peer::FrameType::snapshot_reply, shard, frame));
}

SnapshotReceiver::Incoming* SnapshotReceiver::find(model::ShardId shard, std::uint64_t transfer) {
  const auto found = incoming_.find(shard);
  return found != incoming_.end() && found->second->transfer == transfer ? found->second.get()
                                                                         : nullptr;
}

}  // namespace ostraka::store
