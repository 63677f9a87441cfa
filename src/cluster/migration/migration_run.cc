#include "cluster/migration/migration_run.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/change_stream_definition.h"
#include "cluster/migration/copy_pass.h"
#include "cluster/migration/fence_broadcast.h"
#include "cluster/migration/migration_records.h"
#include "codec/cluster/migration_fence.h"
#include "codec/txn/mvcc.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::cluster {
namespace {

using codec::FenceContinuity;
using codec::FenceState;
using codec::MigrationWait;
using model::MigrationPhase;

// How often progress is saved. A new controller repeats about this much copying.
constexpr base::Duration kProgressEvery = base::Duration::seconds(1);
// After a pass this small, the next takes a few milliseconds, which clients can wait for.
constexpr std::uint64_t kSmallPassBytes = std::uint64_t{512} << 10;
// They can also wait for a larger pass, if it is this short.
constexpr base::Duration kShortPass = base::Duration::milliseconds(250);
// A large pass that takes longer ends the cutover.
constexpr base::Duration kCutoverPassLimit = base::Duration::milliseconds(500);
// After this many passes that have not shrunk, the operator learns why the migration waits.
constexpr unsigned kStalledPassesMax = 3;
// Time for a heartbeat, a gateway's directory poll, and the commands in flight by then.
constexpr base::Duration kGatewaysHold = base::Duration::milliseconds(70);
constexpr base::Duration kDrainPollInterval = base::Duration::milliseconds(10);
// Longer than the transactions of a coordinator that has crashed take to be resolved.
constexpr base::Duration kDrainLimit = base::Duration::seconds(3);
constexpr base::Duration kRecordingPollInterval = base::Duration::milliseconds(50);

bool has_pending_split(const model::Directory& directory, model::KeyspaceId keyspace) {
  return std::ranges::any_of(directory.shards, [keyspace](const model::ShardRecord& shard) {
    return shard.expected && shard.bounds.keyspace == keyspace;
  });
}

class MigrationRun {
 public:
  MigrationRun(MigrationParts parts, const model::KeyspaceRecord& keyspace)
      : parts_(std::move(parts)), id_(keyspace.id), database_(keyspace.database) {}

  port::Task<base::Status> run();
  [[nodiscard]] bool has_copied() const { return has_copied_; }
  void log_progress(const std::string& what) {
    parts_.log.write(LogLevel::info, fmt::format("database {}: {}", database_, what));
  }

 private:
  // What becomes of the record that carries the progress.
  enum class Writing : std::uint8_t { claim, progress, cancel, retire, end, drop };

  // These four return false if the copy was invalidated.
  port::Task<base::Result<bool>> copy();
  port::Task<base::Result<bool>> catch_up();
  port::Task<base::Result<bool>> close_and_copy_rest();
  port::Task<base::Result<bool>> check_target();

  port::Task<base::Status> replace();
  port::Task<base::Status> leave_cutover(bool is_target_lost);
  port::Task<base::Status> close_source(std::set<model::ShardId> lost = {});
  port::Task<base::Status> postpone_cutover(MigrationWait reason);
  port::Task<base::Status> switch_over();
  port::Task<base::Status> vacate_meta_shard();
  port::Task<base::Status> roll_back();
  port::Task<base::Status> restart_copy();
  port::Task<base::Result<std::uint64_t>> copy_pass();
  port::Task<base::Status> fence_source(std::uint64_t round);
  port::Task<base::Result<KeyspaceFences>> set_fences(model::KeyspaceId keyspace, FenceState state,
                                                      std::uint64_t round,
                                                      std::set<model::ShardId> lost = {});
  port::Task<base::Status> write(Writing what);
  port::Task<base::Status> write_wait(MigrationWait wait);
  [[nodiscard]] base::Result<DirectoryChange> change_of(ReadDirectory& now, Writing what);

  [[nodiscard]] model::KeyspaceId meta_shard() const { return unsharded_keyspace_of(database_); }
  [[nodiscard]] model::KeyspaceId source() const { return is_source(phase_) ? id_ : meta_shard(); }
  [[nodiscard]] model::KeyspaceId target() const {
    if (!is_source(phase_)) {
      return id_;
    }
    return other_keyspace_.is_none() ? meta_shard() : other_keyspace_;
  }
  [[nodiscard]] bool continues_stream() const {
    return continuity_ == FenceContinuity::continues && source_.do_all_record;
  }

  const MigrationParts parts_;
  const model::KeyspaceId id_;
  const std::uint32_t database_;
  model::KeyspaceId other_keyspace_;  // the target, if both sides are sharded
  MigrationPhase phase_ = MigrationPhase::serving;
  FenceContinuity continuity_ = FenceContinuity::restarts;
  codec::MigrationProgress progress_;
  base::Instant switching_since_;
  KeyspaceFences source_;  // its latest reports, which fence requests pass on to the target
  bool can_reopen_ = false;
  bool may_postpone_ = false;  // the source can reopen, and no target shard is open
  bool does_target_record_ = false;
  bool has_copied_ = false;
};

port::Task<base::Status> MigrationRun::run() {
  OSTRAKA_CO_TRY(co_await write(Writing::claim));
  switching_since_ = parts_.executor.now();
  if (parts_.cluster_version() >= model::kClusterVersionKeyspaceChanges) {
    continuity_ = progress_.is_replacement ? FenceContinuity::replaces : FenceContinuity::continues;
  }
  can_reopen_ = parts_.cluster_version() >= model::kClusterVersionReopening;
  if (phase_ == MigrationPhase::serving) {
    co_return co_await vacate_meta_shard();
  }
  if (is_switching(phase_)) {
    const bool is_target_lost = !parts_.outage_of(target()).lost.empty();
    const ShardOutage outage = parts_.outage_of(source());
    if (progress_.is_rolled_back || is_target_lost ||
        (progress_.is_replacement ? outage.lost != outage.removed : !outage.lost.empty())) {
      co_return co_await leave_cutover(is_target_lost);
    }
  }
  if (progress_.is_rolled_back) {
    co_return co_await roll_back();
  }
  if (progress_.is_replacement) {
    co_return co_await replace();
  }
  OSTRAKA_CO_ASSIGN(const bool is_complete, co_await copy());
  co_return co_await (is_complete ? switch_over() : restart_copy());
}

// Only a shard whose nodes the operator has removed need not close. Silence does not tell a lost
// node from one that serves clients beyond a partition.
port::Task<base::Status> MigrationRun::replace() {
  const ShardOutage outage = parts_.outage_of(source());
  if (outage.removed != outage.unavailable || !parts_.outage_of(target()).unavailable.empty()) {
    co_return base::fail(base::ErrorCode::busy, "a shard is unavailable");
  }
  if (database_ < router::kDefaultDatabases) {
    // A cancelled copy may have left keys there.
    OSTRAKA_CO_TRY(co_await set_fences(meta_shard(), FenceState::vacated, 0));
  }
  OSTRAKA_CO_TRY(co_await close_source(outage.removed));
  co_return co_await switch_over();
}

// The cutover was cancelled or lacks a shard. A complete copy is better than a source without that
// shard, and an open meta shard may already have served a gateway that has no directory yet.
port::Task<base::Status> MigrationRun::leave_cutover(bool is_target_lost) {
  if (!is_target_lost && !progress_.is_replacement) {
    OSTRAKA_CO_ASSIGN(const KeyspaceFences to,
                      co_await set_fences(target(), FenceState::filling, 1));
    if (to.is_any_open && (!to.is_any_invalidated || target() == meta_shard())) {
      progress_.is_rolled_back = false;
      OSTRAKA_CO_TRY(co_await close_source(parts_.outage_of(source()).lost));
      source_.timestamp = std::max(source_.timestamp, to.timestamp);
      source_.log_time_ms = std::max(source_.log_time_ms, to.log_time_ms);
      co_return co_await switch_over();
    }
  }
  if (!can_reopen_) {
    co_return base::fail(base::ErrorCode::busy, "a shard is unavailable");
  }
  if (!progress_.is_rolled_back) {
    log_progress("a shard was lost during the cutover");
  }
  has_copied_ = true;  // the run that reopens the source must start at once
  co_return co_await write(Writing::cancel);
}

port::Task<base::Status> MigrationRun::switch_over() {
  OSTRAKA_CO_TRY(co_await set_fences(target(), FenceState::open, 0));
  if (is_source(phase_)) {
    log_progress(other_keyspace_.is_none() ? "it is in the meta shard again"
                                           : "it is served by its new shards");
    co_return co_await write(continuity_ == FenceContinuity::restarts ? Writing::drop
                                                                      : Writing::retire);
  }
  log_progress("it is served by its shards");
  phase_ = MigrationPhase::serving;
  OSTRAKA_CO_TRY(co_await write(Writing::progress));
  co_return co_await vacate_meta_shard();
}

// Earlier runs are fenced off before anything is read, so the target receives chunks in the order
// in which they were read. The fences may show more progress than the directory.
port::Task<base::Result<bool>> MigrationRun::copy() {
  OSTRAKA_CO_TRY(co_await fence_source(1));
  const bool has_begun = source_.round > 1 || !progress_.position.empty() ||
                         !progress_.cursor.empty() || progress_.pass > 0;
  OSTRAKA_CO_ASSIGN(const KeyspaceFences to,
                    co_await set_fences(target(), FenceState::filling, has_begun ? 1 : 0));
  if (to.is_any_open) {
    // An earlier run has completed the copy. A recovered source shard may have missed its closing.
    OSTRAKA_CO_TRY(co_await close_source());
    co_return true;
  }
  if (to.is_any_invalidated) {
    co_return false;
  }
  if (source_.round > progress_.pass + 1) {
    progress_.pass = source_.round - 1;
    progress_.position.clear();
    progress_.cursor.clear();
  }
  log_progress(target() == meta_shard() ? "it is being copied to the meta shard"
                                        : "it is being copied to new shards");
  may_postpone_ = can_reopen_;
  while (true) {
    OSTRAKA_CO_ASSIGN(const bool has_caught_up, co_await catch_up());
    if (!has_caught_up) {
      co_return false;
    }
    OSTRAKA_CO_ASSIGN(const bool is_intact, co_await close_and_copy_rest());
    if (!is_intact || is_switching(phase_)) {
      co_return is_intact;
    }
    ++progress_.pass;  // the cutover was postponed
  }
}

// Copies until little is left, tells the gateways to hold new commands, and copies again while they
// learn of it.
port::Task<base::Result<bool>> MigrationRun::catch_up() {
  std::uint64_t earlier_bytes = 0;
  unsigned stalled_passes = 0;  // those that were not much smaller than the previous one
  while (true) {
    // Later writes are left to the next pass.
    OSTRAKA_CO_TRY(co_await fence_source(progress_.pass + 1));
    if (source_.is_any_invalidated) {
      co_return false;
    }
    const base::Instant began_at = parts_.executor.now();
    OSTRAKA_CO_ASSIGN(const std::uint64_t bytes, co_await copy_pass());
    ++progress_.pass;
    if (is_switching(phase_)) {
      co_return true;
    }
    stalled_passes += earlier_bytes != 0 && bytes > earlier_bytes / 4 * 3 ? 1 : 0;
    earlier_bytes = bytes;
    if (bytes > kSmallPassBytes && parts_.executor.now() - began_at > kShortPass) {
      OSTRAKA_CO_TRY(co_await write_wait(stalled_passes >= kStalledPassesMax ? MigrationWait::writes
                                                                             : progress_.wait));
      continue;
    }
    if (!source_.are_drained) {
      // A source transaction is overdue. If closed now, the database would be unavailable until
      // that transaction's other shard returns.
      co_await port::delay(kProgressEvery);
      OSTRAKA_CO_TRY(co_await write_wait(MigrationWait::transactions));
      continue;
    }
    OSTRAKA_CO_ASSIGN(const bool is_intact, co_await check_target());
    if (!is_intact) {
      co_return false;
    }
    if (!parts_.is_target_redundant(id_)) {
      co_await port::delay(kProgressEvery);
      OSTRAKA_CO_TRY(co_await write(Writing::progress));
      continue;
    }
    if (continues_stream() && !does_target_record_) {
      // A shard that began to record after it opened would leave a gap in the stream.
      co_await port::delay(kRecordingPollInterval);
      OSTRAKA_CO_TRY(co_await write(Writing::progress));
      continue;
    }
    phase_ = is_source(phase_) ? MigrationPhase::handing_back : MigrationPhase::taking_over;
    OSTRAKA_CO_TRY(co_await write_wait(MigrationWait::none));
    switching_since_ = parts_.executor.now();
  }
}

// Once all source shards are closed and drained, their data no longer changes.
port::Task<base::Status> MigrationRun::close_source(std::set<model::ShardId> lost) {
  OSTRAKA_ASSERT(is_switching(phase_) && !progress_.is_rolled_back,
                 "the source closes only while the directory shows the cutover");
  co_await port::delay_until(switching_since_ + kGatewaysHold);
  const base::Instant limit = parts_.executor.now() + kDrainLimit;
  while (true) {
    OSTRAKA_CO_ASSIGN(source_,
                      co_await set_fences(source(), FenceState::closed, progress_.pass, lost));
    const bool is_late = parts_.executor.now() >= limit;
    // A transaction that a lost shard decides would never end.
    if (source_.are_drained || (is_late && !lost.empty()) ||
        planted(base::PlantedBug::node_opens_undrained)) {
      break;
    }
    if (is_late) {
      // The next run starts from the directory, so it sees a cancellation or a loss.
      OSTRAKA_CO_TRY(co_await (may_postpone_ ? postpone_cutover(MigrationWait::transactions)
                                             : write_wait(MigrationWait::transactions)));
      co_return base::fail(base::ErrorCode::busy, "a transaction has not ended");
    }
    co_await port::delay(kDrainPollInterval);
  }
  if (!lost.empty()) {
    // Their clocks and the ends of their change logs are unknown.
    const std::int64_t now_ms = parts_.router.log_time_now().as_milliseconds();
    source_.timestamp = std::max(source_.timestamp, now_ms * codec::kTimestampsPerMs);
    source_.do_all_record = false;
  }
  co_return {};
}

// A closed source has gone on marking writes, so the copy stays valid.
port::Task<base::Status> MigrationRun::postpone_cutover(MigrationWait reason) {
  log_progress("the cutover would take long, and is postponed");
  phase_ = is_source(phase_) ? MigrationPhase::emptying : MigrationPhase::filling;
  OSTRAKA_CO_TRY(co_await fence_source(progress_.pass + 1));
  co_return co_await write_wait(reason);
}

port::Task<base::Result<bool>> MigrationRun::close_and_copy_rest() {
  OSTRAKA_ASSERT(progress_.pass > 0 && progress_.position.empty() && progress_.cursor.empty(),
                 "the last pass follows a complete pass, and starts at the first key");
  OSTRAKA_CO_TRY(co_await close_source());
  OSTRAKA_CO_TRY(co_await fence_source(progress_.pass + 1));
  if (source_.is_any_invalidated) {
    co_return false;
  }
  OSTRAKA_CO_TRY(co_await copy_pass());
  co_return co_await check_target();
}

// A shard that went through unsafe recovery may lack chunks that no mark would resend.
port::Task<base::Result<bool>> MigrationRun::check_target() {
  OSTRAKA_CO_ASSIGN(const KeyspaceFences to, co_await set_fences(target(), FenceState::filling, 1));
  does_target_record_ = to.do_all_record;
  co_return !to.is_any_invalidated;
}

port::Task<base::Status> MigrationRun::vacate_meta_shard() {
  OSTRAKA_ASSERT(
      phase_ == MigrationPhase::serving || (target() == meta_shard() && progress_.is_rolled_back),
      "the meta shard drops a database only when its own shards serve it");
  OSTRAKA_CO_TRY(co_await set_fences(meta_shard(), FenceState::vacated, 0));
  co_return co_await write(Writing::end);
}

port::Task<base::Status> MigrationRun::roll_back() {
  log_progress("the migration was cancelled");
  const std::set<model::ShardId> lost = parts_.outage_of(source()).lost;
  OSTRAKA_CO_TRY(co_await set_fences(source(), FenceState::open, 0, lost));
  if (!lost.empty()) {
    // Nothing else would open its fence if it returns.
    co_return base::fail(base::ErrorCode::busy, "a shard is unavailable");
  }
  if (target() == meta_shard()) {
    co_return co_await vacate_meta_shard();
  }
  co_return co_await write(is_source(phase_) ? Writing::end : Writing::drop);
}

// The next run does the copying; its epoch identifies the new attempt.
port::Task<base::Status> MigrationRun::restart_copy() {
  log_progress(
      is_source(phase_)
          ? "it was emptied meanwhile, or a shard recovered: the copy begins again"
          : "it was emptied or swapped meanwhile, or a shard recovered: the copy begins again");
  has_copied_ = true;
  progress_ = {.epoch = progress_.epoch, .bytes_per_second = progress_.bytes_per_second};
  co_return co_await write(Writing::progress);
}

// Copies the rest of the current pass, and returns its size in bytes. Only pass 0 is paced: later
// passes must outrun the writes.
port::Task<base::Result<std::uint64_t>> MigrationRun::copy_pass() {
  const std::uint64_t bytes_before = progress_.bytes;
  std::optional<base::Result<std::uint64_t>> copied;
  port::Condition ended;
  port::TaskGroup pass(parts_.executor);
  pass.spawn(run_copy_pass(&parts_.router,
                           {.source = source(),
                            .target = target(),
                            .lower_bounds = source_.lower_bounds,
                            .is_paced = progress_.pass == 0 && !is_switching(phase_)},
                           &progress_),
             [&copied, &ended](base::Result<std::uint64_t> bytes) {
               copied = std::move(bytes);
               ended.notify_all();
             });
  while (!copied.has_value()) {
    const bool is_limited = may_postpone_ && is_switching(phase_);
    co_await ended.wait(parts_.executor.now() + (is_limited ? kCutoverPassLimit : kProgressEvery));
    has_copied_ = has_copied_ || progress_.bytes != bytes_before;
    if (!copied.has_value()) {
      const bool postpones = is_limited && progress_.bytes - bytes_before > kSmallPassBytes;
      OSTRAKA_CO_TRY(co_await (postpones ? postpone_cutover(MigrationWait::writes)
                                         : write(Writing::progress)));
    }
  }
  progress_.position.clear();
  progress_.cursor.clear();
  co_return *std::move(copied);
}

port::Task<base::Status> MigrationRun::fence_source(std::uint64_t round) {
  OSTRAKA_CO_ASSIGN(source_, co_await set_fences(source(), FenceState::leaving, round));
  co_return {};
}

port::Task<base::Result<KeyspaceFences>> MigrationRun::set_fences(model::KeyspaceId keyspace,
                                                                  FenceState state,
                                                                  std::uint64_t round,
                                                                  std::set<model::ShardId> lost) {
  OSTRAKA_ASSERT(progress_.epoch != 0 && progress_.attempt != 0,
                 "a run records its epoch in the directory before it changes a migration fence");
  // Outside the cutover, a closed fence remains from a cutover that was abandoned.
  const bool reopens = can_reopen_ && keyspace == source() && !is_switching(phase_) &&
                       state != FenceState::vacated &&
                       !planted(base::PlantedBug::node_source_stays_closed);
  codec::FenceRequest order{.state = state,
                            .epoch = progress_.epoch,
                            .attempt = progress_.attempt,
                            .round = round,
                            .log_time_ms = source_.log_time_ms,
                            .timestamp = source_.timestamp,
                            .continuity = reopens ? FenceContinuity::reopens : continuity_,
                            .log_end = continues_stream() ? source_.log_end : 0,
                            .leases = source_.leases};
  return lost.empty()
             ? broadcast_fence(&parts_.router, keyspace, std::move(order))
             : fence_remaining_shards(&parts_.router, keyspace, std::move(order), std::move(lost));
}

port::Task<base::Status> MigrationRun::write_wait(MigrationWait wait) {
  progress_.wait = can_reopen_ ? wait : MigrationWait::none;
  return write(Writing::progress);
}

port::Task<base::Status> MigrationRun::write(Writing what) {
  const auto edit = [this, what](ReadDirectory& now) { return change_of(now, what); };
  OSTRAKA_CO_TRY(co_await parts_.directory.update(edit));
  co_await port::yield();  // the meta shard may still be applying the change
  co_return {};
}

// Only one writer can succeed for each directory version, so the version is a unique epoch that is
// higher than all earlier ones.
base::Result<DirectoryChange> MigrationRun::change_of(ReadDirectory& now, Writing what) {
  const model::KeyspaceRecord* const found = record_with_id(now.directory, id_);
  if (found == nullptr || found->progress.empty()) {
    return std::unexpected(outdated_migration());
  }
  const std::optional<codec::MigrationProgress> stored = codec::decode_progress(found->progress);
  if (!stored.has_value()) {
    return base::fail(base::ErrorCode::corruption, "what the directory says of its move");
  }
  if (what == Writing::claim) {
    // A fenced source refuses the split, and the shard would never be repaired or moved again. No
    // split is recorded after this check, because the keyspace has left the phase `serving`.
    if (stored->epoch == 0 && !stored->is_rolled_back && is_source(found->phase) &&
        has_pending_split(now.directory, id_) &&
        (!stored->is_replacement || parts_.outage_of(id_).lost.empty())) {
      return base::fail(base::ErrorCode::busy, "one of its shards is being split");
    }
    phase_ = found->phase;
    other_keyspace_ = found->succession.target;
    progress_ = *stored;
    progress_.epoch = now.version;
    progress_.attempt = stored->attempt == 0 ? now.version : stored->attempt;
  } else if (stored->epoch != progress_.epoch) {
    return std::unexpected(outdated_migration());
  }
  if (what == Writing::retire) {
    return switch_to_target(now.directory, *found, source_.timestamp, progress_.is_replacement);
  }
  DirectoryChange change;
  if (what == Writing::cancel) {
    change.put(as_cancelled(*found));
    // A copy may have all that is left of an unavailable source shard.
    if (progress_.is_replacement || parts_.outage_of(source()).unavailable.empty()) {
      release_target(now.directory, *found, change);
    }
    return change;
  }
  if (what == Writing::drop) {
    OSTRAKA_ASSERT(is_source(phase_) != progress_.is_rolled_back && other_keyspace_.is_none(),
                   "a database's shards are dropped only when the meta shard serves it");
    remove_keyspace(now.directory, *found, change);
    return change;
  }
  model::KeyspaceRecord record = *found;
  if (found->phase == MigrationPhase::taking_over && phase_ == MigrationPhase::serving) {
    record.succession.continues_unsharded = continues_stream();
  }
  record.phase = what == Writing::end ? MigrationPhase::serving : phase_;
  record.progress = what == Writing::end ? std::string() : codec::encode_progress(progress_);
  if (what == Writing::end && is_converting(record)) {
    OSTRAKA_ASSERT(progress_.is_rolled_back, "only a cancellation drops the target");
    release_target(now.directory, *found, change);
    record.succession.target = {};
  }
  change.put(record);
  return change;
}

// Nothing reopens a retired keyspace, so its requests need no epoch from the directory.
port::Task<base::Result<KeyspaceFences>> fence_former_source(router::ClusterRouter* router,
                                                             model::KeyspaceId keyspace,
                                                             FenceState state) {
  constexpr auto kLastEpoch = std::uint64_t{std::numeric_limits<std::int64_t>::max()};
  return broadcast_fence(router, keyspace,
                         {.state = state,
                          .epoch = kLastEpoch,
                          .attempt = kLastEpoch,
                          .continuity = FenceContinuity::continues});
}

port::Task<base::Result<bool>> release(const MigrationParts* parts,
                                       const model::KeyspaceRecord* keyspace) {
  const model::KeyspaceId id = keyspace->id;
  if (keyspace->phase == MigrationPhase::retired) {
    OSTRAKA_CO_ASSIGN(const KeyspaceFences closed,
                      co_await fence_former_source(&parts->router, id, FenceState::closed));
    if (closed.history_since <= keyspace->succession.closed_at) {
      co_return false;
    }
  }
  OSTRAKA_CO_ASSIGN(const KeyspaceFences vacated,
                    co_await fence_former_source(&parts->router, id, FenceState::vacated));
  if (vacated.has_changes && keyspace->phase == MigrationPhase::vacated) {
    co_return false;
  }
  const auto edit = [id, &vacated](ReadDirectory& now) -> base::Result<DirectoryChange> {
    DirectoryChange change;
    const model::KeyspaceRecord* const found = record_with_id(now.directory, id);
    if (found != nullptr && vacated.has_changes) {
      model::KeyspaceRecord record = *found;
      record.phase = MigrationPhase::vacated;
      change.put(record);
    } else if (found != nullptr) {
      remove_keyspace(now.directory, *found, change);
    }
    return change;
  };
  OSTRAKA_CO_TRY(co_await parts->directory.update(edit));
  co_return true;
}

}  // namespace

port::Task<bool> run_migration(MigrationParts parts, model::KeyspaceRecord keyspace) {
  MigrationRun run(std::move(parts), keyspace);
  if (const base::Status status = co_await run.run(); !status.has_value()) {
    run.log_progress("its migration was interrupted and will resume: " +
                     status.error().to_string());
  }
  co_return run.has_copied();
}

port::Task<bool> release_source(MigrationParts parts, model::KeyspaceRecord keyspace) {
  const base::Result<bool> has_changed = co_await release(&parts, &keyspace);
  co_await port::yield();  // the meta shard may still be applying the change
  co_return has_changed.value_or(false);
}

}  // namespace ostraka::cluster
