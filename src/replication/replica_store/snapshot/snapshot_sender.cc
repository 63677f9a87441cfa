#include "replication/replica_store/snapshot/snapshot_sender.h"

#include "base/hash.h"
#include "codec/cluster/directory.h"
#include "codec/log/configuration.h"
#include "model/replication_descriptor.h"
#include "replication/replica_store/recovery/rollback.h"
#include "replication/replica_store/snapshot/snapshot_bounds.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace ostraka::store {
namespace {

constexpr base::Duration kTimerInterval = base::Duration::milliseconds(20);
constexpr std::uint64_t kBytesPerTimeout = std::uint64_t{128} << 20;
// Attempts fail routinely for a moment, while the receiver is busy or the leader applies its log.
// The controller removes a learner after 30 s of failures, and the reason must be logged by then.
constexpr base::Duration kReportFailuresAfter = base::Duration::seconds(15);
// The protocol asks again after its next heartbeat.
constexpr base::Duration kRetryWithin = base::Duration::seconds(2);

// A shard may have been split before this node joined its group. The snapshot must be from after
// the join, or it would cover keys that the node holds for another shard. The state of a leader
// that has just restarted may lag its own log.
bool has_member(const model::Configuration& configuration, model::NodeId node) {
  return std::ranges::any_of(
      std::array{&configuration.voters, &configuration.voters_outgoing, &configuration.learners},
      [node](const std::vector<model::Member>* members) {
        return std::ranges::find(*members, node, &model::Member::id) != members->end();
      });
}

// The log of a primary-backup shard contains no configurations.
const model::Configuration* members_of(model::ShardId shard, replica::Replica& replica) {
  return model::descriptor_of(shard).has_external_configuration
             ? &replica.protocol().configuration()
             : replica.state_machine().configuration().get();
}

// Where log-only replicas are the majority, they must be able to rebuild the state. A log that
// starts after the stored checkpoint is no use for that, so they get the keys for the time being.
bool omits_keys(const kv::StateMachine& state, model::NodeId to) {
  const std::shared_ptr<const model::Configuration> members = state.configuration();
  return members != nullptr && members->is_log_only(to) &&
         (state.is_log_only() || !members->has_log_only_majority());
}

// The receiver sends nothing while it syncs, verifies and installs whole tables.
base::Duration timeout_for(const std::vector<port::TableFile>& tables, const Options& options) {
  std::uint64_t bytes = 0;
  for (const port::TableFile& table : tables) {
    bytes += table.bytes;
  }
  return options.snapshot_timeout * static_cast<std::int64_t>(1 + (bytes / kBytesPerTimeout));
}

}  // namespace

// The state shared with blocking jobs, which may outlive the transfer. At most one job uses it at a
// time, and the reactor does not use it while a job runs.
struct SnapshotSender::Work {
  port::Engine& engine;
  port::FileSystem& files;
  std::unique_ptr<port::EngineSnapshot> snapshot;
  std::vector<port::FamilyRange> ranges;
  std::string folder;
  std::vector<port::TableFile> tables;
  std::unique_ptr<port::File> open_file;
  std::size_t file = 0;
  std::uint64_t offset = 0;
  std::string piece;
  base::Status status;

  void export_tables(base::RateLimit& pace) {
    base::Result<std::vector<port::TableFile>> exported =
        engine.export_rate_limited(*snapshot, ranges, folder, pace);
    if (exported.has_value()) {
      tables = *std::move(exported);
    } else {
      status = std::unexpected(std::move(exported).error());
    }
  }

  void read(std::size_t bytes_max) {
    if (open_file == nullptr) {
      base::Result<std::unique_ptr<port::File>> opened =
          files.open(tables[file].path, port::OpenMode::read_only);
      if (!opened.has_value()) {
        status = std::unexpected(std::move(opened).error());
        return;
      }
      open_file = *std::move(opened);
    }
    const std::uint64_t rest = tables[file].bytes - offset;
    piece.resize(static_cast<std::size_t>(std::min<std::uint64_t>(rest, bytes_max)));
    const base::Result<std::size_t> got = open_file->read_at(offset, piece);
    if (!got.has_value()) {
      status = std::unexpected(got.error());
    } else if (*got != piece.size()) {
      status = base::fail(base::ErrorCode::io_error, "an exported table is shorter than reported");
    }
  }
};

struct SnapshotSender::Transfer {
  std::uint64_t id = 0;
  model::ShardId shard;
  model::NodeId to;
  protocol::SnapshotMeta meta;
  std::optional<model::ShardBounds> bounds;
  model::Term leader_term;
  std::shared_ptr<Work> work;
  std::shared_ptr<base::RateLimit> export_rate_limit;
  bool job_running = false;
  bool exported = false;
  bool chunk_ready = false;  // the next chunk has been read
  bool end_sent = false;
  bool repairs = false;
  bool is_rate_limited = false;
  std::optional<base::Instant> turn;  // when its next chunk may be sent
  std::uint64_t next_sequence = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t checksum = 0;
  base::Instant progress;
};

SnapshotSender::SnapshotSender(Context& context)
    : context_(context),
      last_id_(context.options().seed),
      timer_(context.environment().executor.make_timer([this] { on_timer(); })) {}

SnapshotSender::~SnapshotSender() {
  for (const auto& [id, transfer] : active_) {
    transfer->export_rate_limit->hurry();
  }
}

void SnapshotSender::request(model::ShardId shard, const protocol::SendSnapshot& request) {
  want({shard, request, context_.find(shard)->protocol().status().term});
}

void SnapshotSender::on_wanted(model::NodeId from, model::ShardId shard, model::LogIndex at_least) {
  const replica::Replica* replica = context_.find(shard);
  // A follower that asked the wrong node asks again once it knows the leader.
  if (replica != nullptr && replica->leads() && !context_.is_damaged()) {
    want({shard, {from, at_least}, replica->protocol().status().term, true});
  }
}

void SnapshotSender::want(const Wanted& wanted) {
  for (const auto& [id, transfer] : active_) {
    if (transfer->shard == wanted.shard && transfer->to == wanted.request.to) {
      // If the protocol also requested it, the protocol is notified of the result.
      transfer->repairs = transfer->repairs && wanted.repairs;
      return;
    }
  }
  for (Wanted& other : wanted_) {
    if (other.shard == wanted.shard && other.request.to == wanted.request.to) {
      other.repairs = other.repairs && wanted.repairs;
      return;
    }
  }
  // After a pause, this request does not continue the earlier attempts.
  if (!is_failing(wanted.shard, wanted.request.to)) {
    failures_.erase({wanted.shard, wanted.request.to});
  }
  wanted_.push_back(wanted);
  // Deferred, because this is called from within a protocol step.
  context_.environment().executor.post(guard_.wrap([this] { start_next(); }));
}

void SnapshotSender::on_reply(model::NodeId from, const SnapshotReply& reply) {
  const auto found = active_.find(reply.transfer);
  if (found == active_.end() || found->second->to != from) {
    return;
  }
  Transfer& transfer = *found->second;
  if (reply.kind == ReplyKind::progress) {
    transfer.acknowledged = std::max(transfer.acknowledged, reply.sequence);
    transfer.progress = context_.environment().executor.now();
    pump(transfer);
    return;
  }
  if (reply.kind == ReplyKind::failed && !transfer.bounds.has_value() &&
      reply.error == std::to_underlying(base::ErrorCode::snapshot_required)) {
    // The protocol learns only the result of the second transfer.
    wanted_.push_front({.shard = transfer.shard,
                        .request = {from, transfer.meta.index},
                        .term = transfer.leader_term,
                        .repairs = std::exchange(transfer.repairs, true),
                        .needs_keys = true});
  }
  if (reply.kind == ReplyKind::installed) {
    finish(transfer.id, {});
    return;
  }
  finish(transfer.id,
         base::fail(base::error_code_from(reply.error).value_or(base::ErrorCode::malformed),
                    transfer.end_sent ? "the node cannot install it" : "the node refuses it"));
}

void SnapshotSender::on_disconnected(model::NodeId peer) {
  std::vector<std::uint64_t> broken;
  for (const auto& [id, transfer] : active_) {
    if (transfer->to == peer && transfer->next_sequence != 0) {
      broken.push_back(id);
    }
  }
  for (const std::uint64_t id : broken) {
    finish(id, base::fail(base::ErrorCode::connection_closed));
  }
  std::erase_if(abandoned_, [peer](const Abandoned& each) { return each.to == peer; });
}

void SnapshotSender::forget(model::ShardId shard) {
  std::erase_if(wanted_, [shard](const Wanted& wanted) { return wanted.shard == shard; });
  std::vector<std::uint64_t> over;
  for (const auto& [id, transfer] : active_) {
    if (transfer->shard == shard) {
      over.push_back(id);
    }
  }
  for (const std::uint64_t id : over) {
    finish(id, base::fail(base::ErrorCode::shutting_down));
  }
  std::erase_if(failures_, [shard](const auto& each) { return each.first.first == shard; });
}

bool SnapshotSender::is_failing(model::ShardId shard, model::NodeId to) const {
  const auto found = failures_.find({shard, to});
  return found != failures_.end() && context_.environment().executor.now() - found->second.last <=
                                         context_.options().snapshot_timeout + kRetryWithin;
}

void SnapshotSender::report_in_flight(model::ShardId shard, CatchUpTracker& tracker) const {
  for (const auto& [id, transfer] : active_) {
    if (transfer->shard == shard) {
      tracker.on_snapshot(transfer->to, transfer->meta.index,
                          context_.environment().executor.now());
    }
  }
}

void SnapshotSender::start_next() {
  while (!wanted_.empty() && active_.size() < context_.options().snapshots_outgoing_max) {
    const Wanted wanted = wanted_.front();
    wanted_.pop_front();
    start(wanted);
  }
}

base::Result<std::unique_ptr<port::EngineSnapshot>> SnapshotSender::capture(
    const Wanted& wanted, replica::Replica& replica) const {
  const kv::StateMachine& state = replica.state_machine();
  const model::NodeId to = wanted.request.to;
  // The requester may not lead yet, because a replication engine can catch up its followers before
  // it serves.
  if (replica.protocol().status().term != wanted.term) {
    return base::fail(base::ErrorCode::not_leader);
  }
  // The receiver tells a log-only state from an empty one by its cluster version.
  const bool has_content = omits_keys(state, to) && !wanted.needs_keys
                               ? state.cluster_version() >= model::kClusterVersionLogReplicas
                               : !state.is_log_only();
  if (!has_content || context_.is_diverged(wanted.shard) || is_absorbed(state)) {
    return base::fail(base::ErrorCode::not_found, "this replica has no usable state");
  }
  if (state.applied() < wanted.request.at_least || state.configuration() == nullptr ||
      (state.bounds().has_value() && !has_member(*members_of(wanted.shard, replica), to))) {
    return base::fail(base::ErrorCode::busy, "this replica has not applied its log");
  }
  // After a reopening, the storage engine may lack the state that the replica remembers. A long
  // entry reaches the engine before it counts as applied, so the snapshot precedes the check.
  const bool is_written = replica.write_out() == state.applied();
  std::unique_ptr<port::EngineSnapshot> snapshot = context_.environment().engine.snapshot();
  OSTRAKA_ASSIGN(const bool is_stored, engine_holds(context_, wanted.shard, state));
  if (!is_written || !is_stored) {
    return base::fail(base::ErrorCode::busy, "the storage engine lacks this replica's state");
  }
  return snapshot;
}

void SnapshotSender::start(const Wanted& wanted) {
  replica::Replica* replica = context_.find(wanted.shard);
  if (replica == nullptr) {
    return;
  }
  kv::StateMachine& state = replica->state_machine();
  const model::Term term = replica->protocol().status().term;
  auto snapshot = capture(wanted, *replica);
  if (!snapshot.has_value()) {
    note_result(wanted.shard, wanted.request.to, std::unexpected(snapshot.error()));
    if (!wanted.repairs) {
      replica->snapshot_sent(wanted.request.to, wanted.request.at_least, false);
    }
    return;
  }
  Environment& environment = context_.environment();
  auto transfer = std::make_unique<Transfer>();
  transfer->id = ++last_id_;
  transfer->shard = wanted.shard;
  transfer->to = wanted.request.to;
  transfer->repairs = wanted.repairs;
  // All of this is captured between two applies, so it is consistent.
  transfer->meta = {state.applied(), state.applied_term(), state.configuration()};
  const bool has_keys = wanted.needs_keys || !omits_keys(state, transfer->to);
  transfer->bounds = has_keys ? state.bounds() : std::nullopt;
  const std::vector<model::Member>& learners = members_of(wanted.shard, *replica)->learners;
  transfer->is_rate_limited =
      transfer->bounds.has_value() && context_.options().snapshot_bytes_per_second != 0 &&
      std::ranges::find(learners, transfer->to, &model::Member::id) != learners.end();
  transfer->leader_term = term;
  transfer->progress = environment.executor.now();
  transfer->work = std::make_shared<Work>(
      Work{environment.engine,
           environment.files,
           *std::move(snapshot),
           has_keys ? state.ranges() : kv::log_only_ranges(wanted.shard),
           context_.options().snapshot_folder + "/out-" + std::to_string(transfer->id),
           {},
           nullptr,
           0,
           0,
           {},
           {}});
  const std::uint64_t id = transfer->id;
  begin_export(*active_.emplace(id, std::move(transfer)).first->second);
  timer_->arm(environment.executor.now() + kTimerInterval);
}

// A rate-limited export has its own lane, so that it delays neither the chunks of the previous
// transfer nor a snapshot that a quorum waits for.
void SnapshotSender::begin_export(Transfer& transfer) {
  const Options& options = context_.options();
  transfer.job_running = true;
  transfer.export_rate_limit = std::make_shared<base::RateLimit>(
      transfer.is_rate_limited ? options.snapshot_bytes_per_second : 0);
  const std::shared_ptr<Work> work = transfer.work;
  context_.environment().executor.run_blocking(
      transfer.is_rate_limited ? options.export_lane : options.blocking_lane,
      [work, pace = transfer.export_rate_limit] { work->export_tables(*pace); },
      [work, then = guard_.wrap([this, id = transfer.id, work] {
        active_.contains(id) ? on_exported(id) : remove_files(work);
      })]() mutable {
        work->snapshot.reset();
        then();
      });
}

void SnapshotSender::on_exported(std::uint64_t id) {
  Transfer& transfer = *active_.at(id);
  transfer.job_running = false;
  transfer.exported = true;
  if (!transfer.work->status.has_value()) {
    if (transfer.work->status.error().code == base::ErrorCode::corruption) {
      context_.on_damage(transfer.work->status.error());
    }
    finish(id, transfer.work->status);
    return;
  }
  std::erase_if(transfer.work->tables,
                [](const port::TableFile& table) { return table.bytes == 0; });
  pump(transfer);
}

// Sends the chunk that is ready, and reads the next while the window has room.
void SnapshotSender::pump(Transfer& transfer) {
  if (transfer.job_running || !transfer.exported) {
    return;
  }
  if (transfer.next_sequence == 0 || transfer.chunk_ready) {
    send_pending(transfer);
    return;
  }
  if (transfer.end_sent) {
    return;  // waits for the installation
  }
  if (transfer.next_sequence - transfer.acknowledged > context_.options().snapshot_window) {
    return;
  }
  if (transfer.work->file == transfer.work->tables.size()) {
    send_pending(transfer);
  } else if (!transfer.is_rate_limited || has_turn(transfer)) {
    read_chunk(transfer);
  }
}

// Each chunk reserves its share of time, so transfers share the rate evenly. Only the time lost
// while waiting for the timer may be made up.
bool SnapshotSender::has_turn(Transfer& transfer) {
  const base::Instant now = context_.environment().executor.now();
  if (!transfer.turn.has_value()) {
    const Options& options = context_.options();
    const Work& work = *transfer.work;
    const std::uint64_t bytes = std::min<std::uint64_t>(work.tables[work.file].bytes - work.offset,
                                                        options.snapshot_chunk_bytes);
    transfer.turn = std::max(booked_until_, now - kTimerInterval);
    booked_until_ = *transfer.turn + base::Duration::microseconds(static_cast<std::int64_t>(
                                         bytes * 1'000'000 / options.snapshot_bytes_per_second));
  }
  if (now < *transfer.turn) {
    return false;
  }
  transfer.turn.reset();
  return true;
}

void SnapshotSender::read_chunk(Transfer& transfer) {
  transfer.job_running = true;
  const std::shared_ptr<Work> work = transfer.work;
  const std::size_t bytes = context_.options().snapshot_chunk_bytes;
  context_.environment().executor.run_blocking(
      context_.options().blocking_lane, [work, bytes] { work->read(bytes); },
      guard_.wrap([this, id = transfer.id] { on_chunk_read(id); }));
}

void SnapshotSender::on_chunk_read(std::uint64_t id) {
  const auto found = active_.find(id);
  if (found == active_.end()) {
    return;
  }
  Transfer& transfer = *found->second;
  transfer.job_running = false;
  if (!transfer.work->status.has_value()) {
    finish(id, transfer.work->status);
    return;
  }
  transfer.checksum = base::hash64(transfer.work->piece, transfer.checksum);
  transfer.chunk_ready = true;
  pump(transfer);
}

// Sends the begin frame, the chunk that was read, or the end frame. If the peer's queue is full,
// the timer retries.
void SnapshotSender::send_pending(Transfer& transfer) {
  Work& work = *transfer.work;
  SnapshotChunk chunk;
  chunk.transfer = transfer.id;
  chunk.sequence = transfer.next_sequence;
  std::string configuration;
  std::string bounds;
  if (transfer.next_sequence == 0) {
    codec::encode_configuration(*transfer.meta.configuration, configuration);
    if (transfer.bounds.has_value()) {
      codec::encode_bounds(*transfer.bounds, bounds);
    }
    chunk.bounds = bounds;
    chunk.kind = ChunkKind::begin;
    chunk.leader_term = transfer.leader_term;
    chunk.index = transfer.meta.index;
    chunk.term = transfer.meta.term;
    chunk.configuration = configuration;
    for (const port::TableFile& table : work.tables) {
      chunk.files.push_back({table.family, table.bytes});
    }
  } else if (transfer.chunk_ready) {
    chunk.kind = ChunkKind::piece;
    chunk.file = static_cast<std::uint32_t>(work.file);
    chunk.offset = work.offset;
    chunk.bytes = work.piece;
  } else {
    chunk.kind = ChunkKind::end;
    chunk.checksum = transfer.checksum;
  }
  std::string frame;
  encode(chunk, frame);
  if (!context_.environment().transport.send_frame(transfer.to, peer::Channel::bulk,
                                                   peer::FrameType::snapshot_chunk, transfer.shard,
                                                   frame)) {
    return;
  }
  ++transfer.next_sequence;
  if (chunk.kind == ChunkKind::piece) {
    transfer.chunk_ready = false;
    work.offset += work.piece.size();
    if (work.offset == work.tables[work.file].bytes) {
      ++work.file;
      work.offset = 0;
      work.open_file.reset();
    }
  }
  transfer.end_sent = chunk.kind == ChunkKind::end;
  pump(transfer);
}

// A chunk out of sequence makes the receiver drop the transfer.
void SnapshotSender::announce_abandoned() {
  std::erase_if(abandoned_, [this](const Abandoned& each) {
    SnapshotChunk chunk;
    chunk.kind = ChunkKind::end;
    chunk.transfer = each.transfer;
    chunk.sequence = UINT64_MAX;
    std::string frame;
    encode(chunk, frame);
    return context_.environment().transport.send_frame(
        each.to, peer::Channel::bulk, peer::FrameType::snapshot_chunk, each.shard, frame);
  });
}

void SnapshotSender::on_timer() {
  announce_abandoned();
  const base::Instant now = context_.environment().executor.now();
  std::vector<std::uint64_t> late;
  std::vector<std::uint64_t> ids;
  for (const auto& [id, transfer] : active_) {
    ids.push_back(id);
    // Exporting a large shard takes minutes and delays the reads of other transfers. If that
    // counted as a timeout, every attempt would fail the same way.
    if (transfer->job_running) {
      transfer->progress = now;
    } else if (now - transfer->progress > timeout_for(transfer->work->tables, context_.options())) {
      late.push_back(id);
    }
  }
  for (const std::uint64_t id : late) {
    finish(id, base::fail(base::ErrorCode::deadline_exceeded, "the node does not answer"));
  }
  for (const std::uint64_t id : ids) {
    if (const auto found = active_.find(id); found != active_.end()) {
      pump(*found->second);
    }
  }
  if (!active_.empty() || !abandoned_.empty()) {
    timer_->arm(now + kTimerInterval);
  }
}

void SnapshotSender::remove_files(const std::shared_ptr<Work>& work) {
  context_.environment().executor.run_blocking(
      context_.options().blocking_lane,
      [work] {
        work->open_file.reset();
        // Leftovers are removed at the next start anyway.
        static_cast<void>(work->files.remove_tree(work->folder));
      },
      [] {});
}

void SnapshotSender::note_result(model::ShardId shard, model::NodeId to,
                                 const base::Status& result) {
  if (result.has_value()) {
    failures_.erase({shard, to});
    return;
  }
  const base::Instant now = context_.environment().executor.now();
  Failures& failures = failures_.try_emplace({shard, to}, Failures{now, now}).first->second;
  failures.last = now;
  if (now - failures.first >= kReportFailuresAfter) {
    failures.first = now;
    context_.on_snapshots_fail(shard, to, result.error());
  }
}

void SnapshotSender::finish(std::uint64_t id, const base::Status& result) {
  const auto found = active_.find(id);
  const std::unique_ptr<Transfer> transfer = std::move(found->second);
  active_.erase(found);
  const bool ok = result.has_value();
  note_result(transfer->shard, transfer->to, result);
  sent_ += ok ? 1U : 0U;
  if (transfer->next_sequence != 0 && !transfer->end_sent) {
    abandoned_.push_back({.shard = transfer->shard, .to = transfer->to, .transfer = id});
  }
  if (transfer->exported) {
    remove_files(transfer->work);
  } else {
    transfer->export_rate_limit->hurry();  // the files are removed when the job ends
  }
  if (replica::Replica* replica = context_.find(transfer->shard);
      replica != nullptr && !transfer->repairs) {
    replica->snapshot_sent(transfer->to, transfer->meta.index, ok);
  }
  start_next();
}

}  // namespace ostraka::store
