#include "replication/replica_store/internal/checkpointer.h"

#include "base/assert.h"
#include "replication/replica/log/log_retention.h"
#include "replication/replica_store/repair/engine_replacement.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::store {
namespace {

// For the receiver of a snapshot, the log may pin this multiple of Options::log_keep_bytes.
constexpr std::uint64_t kSnapshotKeepFactor = 4;
// The same for a large shard. It bounds the memory of the log's index, and the time of a restart.
constexpr std::uint64_t kLargeSnapshotKeepFactor = 32;
// Free space below this multiple of the required reserve is checked more often.
constexpr std::uint64_t kNearFactor = 4;
// The check interval while space is short or the engine is stalled.
constexpr base::Duration kNearInterval = base::Duration::milliseconds(20);
// The checkpoint interval while space is short.
constexpr base::Duration kShortAge = base::Duration::seconds(1);
// The number of marks per history, which is also its precision.
constexpr std::uint64_t kHistoryMarks = 8;
// The estimated rate of writing applied state to the engine.
constexpr std::size_t kBytesPerMicrosecond = 128;
// Members receive the same entries, so they would all flush at once and every quorum would include
// a busy node. Offsetting their first intervals by the golden ratio spreads any number of them
// evenly.
constexpr std::uint64_t kStaggerPerMille = 618;
constexpr WorkMicroseconds kCheckCost{1};
constexpr WorkMicroseconds kCompaction{10};

}  // namespace

Checkpointer::Checkpointer(Context& context, const SnapshotSender& sender, base::Budget& kept_log,
                           OnFailed on_failed, OnReopened on_reopened)
    : context_(context),
      sender_(sender),
      kept_log_(kept_log),
      on_failed_(std::move(on_failed)),
      on_reopened_(std::move(on_reopened)),
      writing_out_(
          context.environment().executor, shards_,
          [this](model::ShardId id, Shard& shard) { return write_out(id, shard); },
          [this] { on_written_out(); }),
      compacting_(
          context.environment().executor, shards_,
          [this](model::ShardId id, Shard& shard) { return compact(id, shard); }, [] {}),
      timer_(context.environment().executor.make_timer([this] { tick(); })),
      limit_(context.environment().executor.make_timer([this] {
        end_limited(base::fail(
            base::ErrorCode::deadline_exceeded,
            "the disk is slow; the log holds the data that the checkpoint would have saved"));
      })) {}

Checkpointer::~Checkpointer() = default;

void Checkpointer::add(model::ShardId shard, model::LogIndex flushed) {
  shards_.erase(shard);
  shards_.try_emplace(shard, kept_log_, flushed);
}

void Checkpointer::start() {
  Environment& environment = context_.environment();
  flushed_at_ = environment.executor.now();
  log_bytes_at_flush_ = environment.log.stats().bytes_written;
  interval_per_mille_ = 1000 - (context_.options().self.value() * kStaggerPerMille % 1000);
  const port::EngineStats engine = environment.engine.stats();
  engine_epoch_ = engine.epoch;
  const std::uint64_t share = context_.options().disk_reserve_share;
  const std::uint64_t own = engine.disk_bytes + environment.log.stats().live_bytes;
  const std::uint64_t free = environment.files.free_bytes().value_or(0);
  space_.reserve = std::min(context_.options().disk_reserve_bytes, free / share + own / share);
  space_.reserve = std::max(space_.reserve, context_.options().disk_reserve_least);
  history_bytes_ = std::min(context_.options().log_history_bytes,
                            (free + own) / context_.options().log_history_share);
  timer_->arm(flushed_at_ + context_.options().housekeeping_interval);
}

void Checkpointer::stop() {
  stopped_ = true;
  timer_->disarm();
  compacting_.stop();
}

bool Checkpointer::is_loaded() const {
  return context_.environment().engine.epoch() == engine_epoch_;
}

void Checkpointer::flush(OnDone on_done) {
  const port::Engine& engine = context_.environment().engine;
  waiting_.emplace_back([&engine, epoch = engine.epoch(),
                         done = std::move(on_done)](base::Status status) mutable {
    if (status.has_value() && engine.epoch() != epoch) {
      status =
          base::fail(base::ErrorCode::io_error, "the engine was reopened before the checkpoint");
    }
    done(std::move(status));
  });
  if (!flushing_) {
    begin_flush();
  }
}

void Checkpointer::flush_until(base::Instant deadline, OnDone on_done) {
  OSTRAKA_ASSERT(!limited_, "one checkpoint with a deadline at a time");
  limited_ = std::move(on_done);
  limit_->arm(deadline);
  flush([this](const base::Status& status) { end_limited(status); });
}

void Checkpointer::end_limited(const base::Status& status) {
  limit_->disarm();
  if (limited_) {
    std::exchange(limited_, nullptr)(status);
  }
}

void Checkpointer::set_flushed(model::ShardId shard, model::LogIndex index) {
  Shard& state = shards_.try_emplace(shard, kept_log_, index).first->second;
  state.flushed = std::max(state.flushed, index);
  state.compacted = std::max(state.compacted, index);
}

void Checkpointer::renew_log() {
  flush([this](const base::Status& status) {
    renewing_ = status.has_value();
    unquiesced_only_ = false;
    for (auto& [id, shard] : shards_) {
      compact(id, shard);
    }
    renewing_ = false;
  });
}

void Checkpointer::on_state_stored(model::ShardId shard, model::LogIndex index) {
  if (const auto found = shards_.find(shard); found != shards_.end()) {
    found->second.flushed = index;
    found->second.flushing = index;
    found->second.marks.clear();
  }
}

void Checkpointer::reload() {
  // No engine has epoch 0, so the next tick retries.
  engine_epoch_ = on_reopened_() ? context_.environment().engine.epoch() : 0;
}

void Checkpointer::tick() {
  const base::Instant now = context_.environment().executor.now();
  const port::EngineStats stats = context_.environment().engine.stats();
  watch_space(stats);
  if (!stats.damage.empty()) {
    context_.on_damage({base::ErrorCode::corruption, stats.damage});
  }
  if (now >= work_at_) {
    work(now, stats);
    work_at_ = now + context_.options().housekeeping_interval;
  } else if (!flushing_ && space_.flush_due) {
    begin_flush();
  }
  throttle_.set_limit(stats.write_limit);
  // After the engine reopens, the replicas must reload their state first.
  hold_back(stats.write_stalled || stats.epoch != engine_epoch_);
  timer_->arm(space_.near || stalled_ ? std::min(now + kNearInterval, work_at_) : work_at_);
}

void Checkpointer::work(base::Instant now, const port::EngineStats& stats) {
  if (stats.epoch != engine_epoch_ && on_reopened_()) {
    engine_epoch_ = stats.epoch;
  }
  if (!flushing_ && (stats.write_stalled || space_.flush_due || is_due(now))) {
    begin_flush();
  } else {
    compact_unquiesced();
  }
}

// Followers catch up between checkpoints, but nothing changes in a quiesced shard.
void Checkpointer::compact_unquiesced() {
  if (!compacting_.is_in_progress()) {
    unquiesced_only_ = true;
    compacting_.begin();
  }
}

void Checkpointer::hold_back(bool stalled) {
  if (!stalled && !stalled_) {
    return;
  }
  stalled_ = stalled;
  for (auto& [id, shard] : shards_) {
    if (replica::Replica* replica = context_.find(id); replica != nullptr) {
      replica->set_write_stalled(stalled);
    }
  }
}

void Checkpointer::watch_file_system(const port::EngineStats& stats) {
  const base::Result<std::uint64_t> free = context_.environment().files.free_bytes();
  if (!free.has_value()) {
    return;
  }
  disk_use_ = {stats.disk_bytes + context_.environment().log.stats().live_bytes, *free};
  const std::uint64_t needed = space_.reserve + stats.memory_bytes;
  // Hysteresis: somewhat more than the missing space must become free.
  const bool low =
      *free < needed + (space_.left != replica::Space::enough ? space_.reserve / 4 : 0);
  // Deletes may use half of the reserve.
  const bool out = *free < needed - space_.reserve / 2;
  const replica::Space left = out   ? replica::Space::out
                              : low ? replica::Space::low
                                    : replica::Space::enough;
  space_.near = *free < kNearFactor * needed;
  if (std::exchange(space_.left, left) == left) {
    return;
  }
  for (auto& [id, shard] : shards_) {
    if (replica::Replica* replica = context_.find(id); replica != nullptr) {
      replica->set_space(left);
    }
  }
}

void Checkpointer::watch_space(const port::EngineStats& stats) {
  watch_file_system(stats);
  const bool full = std::ranges::any_of(shards_, [this](const auto& shard) {
    const replica::Replica* replica = context_.find(shard.first);
    return replica != nullptr && replica->disk_full();
  });
  if (std::exchange(space_.full, full) != full) {
    space_.flush_due = full;
  }
}

bool Checkpointer::is_due(base::Instant now) {
  const std::uint64_t written = context_.environment().log.stats().bytes_written;
  const Options& options = context_.options();
  if (written - log_bytes_at_flush_ >= options.checkpoint_log_bytes / 1000 * interval_per_mille_) {
    return true;
  }
  // Deleted data frees its space only after a checkpoint.
  const base::Duration age =
      options.checkpoint_age / 1000 * static_cast<std::int64_t>(interval_per_mille_);
  if (now - flushed_at_ < (is_out_of_space() ? kShortAge : age)) {
    return false;
  }
  for (const auto& [id, shard] : shards_) {
    const replica::Replica* replica = context_.find(id);
    if (replica != nullptr && replica->applied() > shard.flushed) {
      return true;
    }
  }
  return false;
}

void Checkpointer::begin_flush() {
  flushing_ = true;
  interval_per_mille_ = 1000;
  space_.flush_due = false;
  std::swap(running_, waiting_);
  Environment& environment = context_.environment();
  flushed_at_ = environment.executor.now();
  log_bytes_at_flush_ = environment.log.stats().bytes_written;
  flush_epoch_ = environment.engine.epoch();
  writing_out_.begin();
}

WorkMicroseconds Checkpointer::write_out(model::ShardId id, Shard& shard) {
  // If the replica has not reloaded since the engine reopened, this flush will not contain what it
  // has applied. A replica that installs a snapshot reloads only when that ends.
  replica::Replica* replica =
      is_loaded() && !context_.is_installing(id) ? context_.find(id) : nullptr;
  if (replica == nullptr) {
    shard.flushing = shard.flushed;
    return kCheckCost;
  }
  const std::size_t bytes = replica->state_machine().waiting_bytes();
  shard.flushing = replica->write_out();
  return WorkMicroseconds{static_cast<std::size_t>(kCheckCost) + bytes / kBytesPerMicrosecond};
}

void Checkpointer::on_written_out() {
  port::Engine& engine = context_.environment().engine;
  if (std::exchange(flush_epoch_, engine.epoch()) != engine.epoch()) {
    writing_out_.begin();  // reopened meanwhile, so the earlier writes are lost
    return;
  }
  engine.flush(guard_.wrap([this](base::Status status) {
    context_.stop_reactors();
    on_flushed(std::move(status));
  }));
}

void Checkpointer::on_flushed(base::Status status) {
  flushing_ = false;
  if (status.has_value()) {
    ++completed_;
    for (auto& [id, shard] : shards_) {
      shard.flushed = std::max(shard.flushed, shard.flushing);
      mark(shard);
    }
    unquiesced_only_ = false;
    compacting_.begin();
  } else if (!context_.is_damaged()) {
    on_failed_(status.error());  // otherwise a repair is running and was reported
  }
  std::vector<OnDone> done;
  std::swap(done, running_);
  for (OnDone& on_done : done) {
    on_done(status);
  }
  // Do not wait for the next tick: large values would fill the engine's memory by then.
  const bool due = status.has_value() && is_due(context_.environment().executor.now());
  if ((!waiting_.empty() || (due && !stopped_)) && !flushing_) {
    begin_flush();
  }
}

void Checkpointer::mark(Shard& shard) const {
  const bool is_due = shard.marks.empty() || (shard.marks.back().index != shard.flushed &&
                                              log_bytes_at_flush_ - shard.marks.back().written >=
                                                  history_bytes_ / kHistoryMarks);
  if (history_bytes_ == 0 || !is_due) {
    return;
  }
  // The entries of earlier processes have no marks, so each restart would keep another history. A
  // log that is longer than usual makes the first mark older instead. Ages are differences, so the
  // subtraction may wrap.
  const std::uint64_t found = completed_ == 1 ? context_.environment().log.stats().live_bytes : 0;
  const std::uint64_t age = found - std::min(found, 2 * history_bytes_);
  shard.marks.push_back({shard.flushed, log_bytes_at_flush_ - age});
}

model::LogIndex Checkpointer::history_end(Shard& shard) const {
  if (history_bytes_ == 0) {
    return shard.flushed;
  }
  const std::uint64_t written = context_.environment().log.stats().bytes_written;
  while (shard.marks.size() > 1 && written - shard.marks[1].written >= history_bytes_) {
    shard.marks.erase(shard.marks.begin());
  }
  const bool far = !shard.marks.empty() && written - shard.marks.front().written >= history_bytes_;
  return far ? shard.marks.front().index : model::LogIndex(0);
}

void Checkpointer::track_catch_up(model::ShardId id, Shard& shard,
                                  replica::Replica& replica) const {
  if (!replica.leads() || renewing_) {
    shard.catching_up.clear();
  } else if (!shard.catching_up.empty()) {
    const base::Instant now = context_.environment().executor.now();
    shard.catching_up.update(replica.protocol().status(), shard.flushed, now,
                             now - context_.options().snapshot_timeout);
  }
  // Last, because a transfer in flight counts whatever the protocol knows of its receiver.
  sender_.report_in_flight(id, shard.catching_up);
}

// The snapshot of a large shard takes many minutes, in which clients write more than any small
// limit. A log that is smaller than the shard is also cheaper to send than a second snapshot.
bool Checkpointer::may_pin_for_snapshot(replica::Replica& replica, std::uint64_t pinned,
                                        std::uint64_t pinned_max) const {
  if (pinned <= kSnapshotKeepFactor * pinned_max) {
    return true;
  }
  if (space_.near || space_.full ||
      pinned > kLargeSnapshotKeepFactor * context_.options().log_keep_bytes) {
    return false;
  }
  std::uint64_t shard_bytes = 0;
  for (const port::FamilyRange& range : replica.state_machine().ranges()) {
    shard_bytes += context_.environment().engine.approximate_bytes(range);
  }
  return pinned <= shard_bytes;
}

// Retains the entries after the checkpoint, a margin and some history before it, and whatever a
// live follower or a snapshot receiver needs next, within the shard's and the node's byte limits.
WorkMicroseconds Checkpointer::compact(model::ShardId id, Shard& shard) {
  replica::Replica* replica = context_.find(id);
  if (replica == nullptr || stopped_ || (unquiesced_only_ && replica->quiesced())) {
    return kCheckCost;
  }
  const Options& options = context_.options();
  const std::uint64_t pinned = context_.environment().log.pinned_bytes(id);
  shard.kept.hold(pinned);
  track_catch_up(id, shard, *replica);
  const bool keeps = !space_.full && !renewing_;
  const std::uint64_t keep = keeps ? options.log_keep_entries : 0;
  model::LogIndex upto(shard.flushed.value() > keep ? shard.flushed.value() - keep : 0);
  if (history_bytes_ > 0) {
    // A thousand large entries would be a gigabyte.
    upto = std::max(upto, history_end(shard));
  }
  // A replica whose engine was reopened may temporarily have no state.
  upto = std::min({upto, replica->protocol().trim_limit(), replica->applied()});
  if (upto <= shard.compacted) {
    return kCheckCost;
  }
  const std::uint64_t pinned_max =
      std::min<std::uint64_t>(options.log_keep_bytes, shard.kept.allowance());
  if (context_.is_damaged() &&
      (pinned <= kSnapshotKeepFactor * pinned_max || context_.engine_replacement().is_running())) {
    return kCheckCost;  // the replacement snapshot may predate the checkpoint
  }
  if (keeps && pinned <= pinned_max) {
    upto = std::min(upto, history_end(shard));
  }
  if (replica->leads() && !renewing_ && pinned <= pinned_max) {
    const protocol::ProtocolStatus status = replica->protocol().status();
    for (const protocol::PeerStatus& peer : status.peers) {
      if (peer.recently_active && !peer.needs_snapshot && peer.id != options.self) {
        upto = std::min(upto, peer.match);
      }
    }
  }
  // A marked replica that still has data could otherwise never drop them under constant writes.
  if (replica->is_log_only() ||
      (!replica->leads() && replica->protocol().configuration().is_log_only(options.self))) {
    // An installation may take the state back to any index that the log still has.
    upto =
        std::min(upto, context_.is_installing(id)
                           ? model::LogIndex()
                           : replica->log_retention().discard_limit(!keeps || pinned > pinned_max));
  }
  const std::optional<model::LogIndex> needed = shard.catching_up.lowest();
  if (needed.has_value() && may_pin_for_snapshot(*replica, pinned, pinned_max)) {
    upto = std::min(upto, *needed);
  }
  if (upto <= shard.compacted) {
    return kCheckCost;
  }
  shard.compacted = upto;
  replica->compact_log(upto);
  return kCompaction;
}

}  // namespace ostraka::store
