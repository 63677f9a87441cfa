#include "cluster/migration/migration_run.h"

#include "base/assert.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/cluster/migration_fence.h"
#include "codec/cluster/position.h"
#include "port/task/combine.h"
#include "port/task/wait.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using codec::FenceState;
using model::MigrationPhase;

// How often progress is saved. A new controller repeats about this much copying.
constexpr base::Duration kProgressEvery = base::Duration::seconds(1);
// After a pass this small, the next takes a few milliseconds, which clients can wait for.
constexpr std::uint64_t kSmallPassBytes = std::uint64_t{512} << 10;
// Clients write about as fast as the passes copy, so more passes would not shorten the pause.
constexpr unsigned kStalledPassesMax = 3;
// Time for a heartbeat, a gateway's directory poll, and the commands in flight by then.
constexpr base::Duration kGatewaysHold = base::Duration::milliseconds(70);
constexpr base::Duration kDrainPollInterval = base::Duration::milliseconds(10);
constexpr base::Duration kMigrationCallLimit = base::Duration::seconds(5);
constexpr std::uint32_t kChunkBytes = std::uint32_t{256} << 10;
constexpr std::size_t kFencesAtOnce = 64;
// Retry delay when a target shard is splitting or overloaded.
constexpr base::Duration kPutAgain = base::Duration::milliseconds(20);
constexpr unsigned kPutAttemptsMax = 250;

base::Error outdated() {
  return {base::ErrorCode::stale_epoch, "another run has taken over, or the database was emptied"};
}

// The combined fence state of all shards of a keyspace.
struct MigrationFences {
  void add(const codec::FenceReport& report) {
    is_any_open = is_any_open || report.state == FenceState::open;
    is_any_invalidated = is_any_invalidated || report.is_invalidated;
    are_drained = are_drained && report.is_drained;
    round = std::max(round, report.round);
    log_time_ms = std::max(log_time_ms, report.log_time_ms);
    timestamp = std::max(timestamp, report.timestamp);
  }

  bool is_any_open = false;
  bool is_any_invalidated = false;
  bool are_drained = true;
  std::uint64_t round = 0;
  std::int64_t log_time_ms = 0;
  std::int64_t timestamp = 0;
};

class MigrationRun {
 public:
  MigrationRun(const MigrationParts& parts, const model::KeyspaceRecord& keyspace)
      : parts_(parts),
        sharded_(keyspace.id),
        database_(keyspace.database),
        partition_(keyspace.partition) {}

  port::Task<base::Status> run();
  [[nodiscard]] bool has_copied() const { return has_copied_; }
  void log_progress(const std::string& what) {
    parts_.log.write(LogLevel::info, fmt::format("database {}: {}", database_, what));
  }

 private:
  enum class Writing : std::uint8_t { claim, progress, end, drop };

  // These four return false if the copy was invalidated.
  port::Task<base::Result<bool>> copy();
  port::Task<base::Result<bool>> catch_up();
  port::Task<base::Result<bool>> close_and_copy_rest();
  port::Task<base::Result<bool>> check_target();

  port::Task<base::Status> vacate_meta_shard();
  port::Task<base::Status> roll_back();
  port::Task<base::Status> restart_copy();
  port::Task<base::Result<std::uint64_t>> copy_pass();
  port::Task<base::Status> put_page(std::vector<codec::MigrationChunk> pieces);
  [[nodiscard]] std::vector<port::Task<base::Result<std::string>>> import_calls(
      const std::vector<codec::MigrationChunk>& pieces) const;
  port::Task<base::Result<MigrationFences>> fence_source(std::uint64_t round);
  port::Task<base::Result<MigrationFences>> set_fences(model::KeyspaceId keyspace, FenceState state,
                                                       std::uint64_t round);
  port::Task<base::Status> write(Writing what);
  [[nodiscard]] base::Result<DirectoryChange> change_of(const ReadDirectory& now, Writing what);

  [[nodiscard]] model::KeyspaceId meta_shard() const { return model::KeyspaceId(database_ + 1); }
  [[nodiscard]] model::KeyspaceId source() const {
    return targets_meta_shard(phase_) ? sharded_ : meta_shard();
  }
  [[nodiscard]] model::KeyspaceId target() const {
    return targets_meta_shard(phase_) ? meta_shard() : sharded_;
  }

  const MigrationParts parts_;
  const router::ShardClient shards_{parts_.router};
  const model::KeyspaceId sharded_;
  const std::uint32_t database_;
  const model::Partition partition_;
  MigrationPhase phase_ = MigrationPhase::serving;
  codec::MigrationProgress progress_;
  base::Instant written_at_;
  base::Instant switching_since_;
  std::int64_t source_time_ms_ = 0;
  std::int64_t source_timestamp_ = 0;
  bool has_copied_ = false;
};

port::Task<base::Status> MigrationRun::run() {
  OSTRAKA_CO_TRY(co_await write(Writing::claim));
  switching_since_ = parts_.executor.now();
  if (phase_ == MigrationPhase::serving) {
    co_return co_await vacate_meta_shard();
  }
  if (progress_.is_rolled_back) {
    co_return co_await roll_back();
  }
  OSTRAKA_CO_ASSIGN(const bool is_complete, co_await copy());
  if (!is_complete) {
    co_return co_await restart_copy();
  }
  OSTRAKA_CO_TRY(co_await set_fences(target(), FenceState::open, 0));
  if (targets_meta_shard(phase_)) {
    log_progress("it is in the meta shard again");
    co_return co_await write(Writing::drop);
  }
  log_progress("it is served by its shards");
  phase_ = MigrationPhase::serving;
  OSTRAKA_CO_TRY(co_await write(Writing::progress));
  co_return co_await vacate_meta_shard();
}

// Earlier runs are fenced off before anything is read, so the target receives pieces in the order
// in which they were read. The fences may show more progress than the directory.
port::Task<base::Result<bool>> MigrationRun::copy() {
  OSTRAKA_CO_ASSIGN(const MigrationFences from, co_await fence_source(1));
  const bool has_begun = from.round > 1 || !progress_.position.empty() ||
                         !progress_.cursor.empty() || progress_.pass > 0;
  OSTRAKA_CO_ASSIGN(const MigrationFences to,
                    co_await set_fences(target(), FenceState::filling, has_begun ? 1 : 0));
  if (to.is_any_open) {
    co_return true;  // an earlier run has completed the copy
  }
  if (to.is_any_invalidated) {
    co_return false;
  }
  if (from.round > progress_.pass + 1) {
    progress_.pass = from.round - 1;
    progress_.position.clear();
    progress_.cursor.clear();
  }
  log_progress(targets_meta_shard(phase_) ? "it is being copied to the meta shard"
                                          : "it is being copied to shards of its own");
  OSTRAKA_CO_ASSIGN(const bool has_caught_up, co_await catch_up());
  if (!has_caught_up) {
    co_return false;
  }
  co_return co_await close_and_copy_rest();
}

// Copies until little is left, tells the gateways to hold new commands, and copies again while they
// learn of it.
port::Task<base::Result<bool>> MigrationRun::catch_up() {
  std::uint64_t earlier_bytes = 0;
  unsigned stalled_passes = 0;  // those that were not much smaller than the previous one
  while (true) {
    // Later writes are left to the next pass.
    OSTRAKA_CO_ASSIGN(const MigrationFences from, co_await fence_source(progress_.pass + 1));
    if (from.is_any_invalidated) {
      co_return false;
    }
    OSTRAKA_CO_ASSIGN(const std::uint64_t bytes, co_await copy_pass());
    ++progress_.pass;
    stalled_passes += earlier_bytes != 0 && bytes > earlier_bytes / 4 * 3 ? 1 : 0;
    earlier_bytes = bytes;
    if (bytes > kSmallPassBytes && stalled_passes < kStalledPassesMax) {
      continue;
    }
    if (is_switching(phase_)) {
      co_return true;
    }
    if (!from.are_drained) {
      // A source transaction is overdue. If closed now, the database would be unavailable until
      // that transaction's other shard returns.
      co_await port::delay(kProgressEvery);
      OSTRAKA_CO_TRY(co_await write(Writing::progress));
      continue;
    }
    OSTRAKA_CO_ASSIGN(const bool is_intact, co_await check_target());
    if (!is_intact) {
      co_return false;
    }
    phase_ =
        targets_meta_shard(phase_) ? MigrationPhase::handing_back : MigrationPhase::taking_over;
    OSTRAKA_CO_TRY(co_await write(Writing::progress));
    switching_since_ = parts_.executor.now();
  }
}

// Once all source shards are closed and drained, their data no longer changes.
port::Task<base::Result<bool>> MigrationRun::close_and_copy_rest() {
  OSTRAKA_ASSERT(is_switching(phase_) && !progress_.is_rolled_back,
                 "the source closes only when the move can no longer be cancelled");
  OSTRAKA_ASSERT(progress_.pass > 0 && progress_.position.empty() && progress_.cursor.empty(),
                 "the last pass follows a complete pass, and starts at the first key");
  co_await port::delay_until(switching_since_ + kGatewaysHold);
  while (true) {
    OSTRAKA_CO_ASSIGN(const MigrationFences closed,
                      co_await set_fences(source(), FenceState::closed, progress_.pass));
    if (closed.are_drained) {
      break;
    }
    co_await port::delay(kDrainPollInterval);
  }
  OSTRAKA_CO_ASSIGN(const MigrationFences from, co_await fence_source(progress_.pass + 1));
  if (from.is_any_invalidated) {
    co_return false;
  }
  OSTRAKA_CO_TRY(co_await copy_pass());
  co_return co_await check_target();
}

// A shard that went through unsafe recovery may lack pieces that no mark would resend.
port::Task<base::Result<bool>> MigrationRun::check_target() {
  OSTRAKA_CO_ASSIGN(const MigrationFences to,
                    co_await set_fences(target(), FenceState::filling, 1));
  co_return !to.is_any_invalidated;
}

port::Task<base::Status> MigrationRun::vacate_meta_shard() {
  OSTRAKA_ASSERT(
      phase_ == MigrationPhase::serving || (targets_meta_shard(phase_) && progress_.is_rolled_back),
      "the meta shard drops a database only when its own shards serve it");
  OSTRAKA_CO_TRY(co_await set_fences(meta_shard(), FenceState::vacated, 0));
  phase_ = MigrationPhase::serving;
  co_return co_await write(Writing::end);
}

port::Task<base::Status> MigrationRun::roll_back() {
  log_progress("the migration was cancelled");
  OSTRAKA_CO_TRY(co_await set_fences(source(), FenceState::open, 0));
  if (targets_meta_shard(phase_)) {
    co_return co_await vacate_meta_shard();
  }
  co_return co_await write(Writing::drop);
}

// The next run does the copying; its epoch identifies the new attempt.
port::Task<base::Status> MigrationRun::restart_copy() {
  log_progress(
      targets_meta_shard(phase_)
          ? "it was emptied meanwhile, or a shard recovered: the copy begins again"
          : "it was emptied or swapped meanwhile, or a shard recovered: the copy begins again");
  has_copied_ = true;
  progress_ = {.epoch = progress_.epoch};
  co_return co_await write(Writing::progress);
}

// Copies the rest of the current pass, and returns its size in bytes.
port::Task<base::Result<std::uint64_t>> MigrationRun::copy_pass() {
  std::uint64_t bytes = 0;
  while (true) {
    const base::Instant requested_at = parts_.executor.now();
    std::string command = codec::export_chunks_command(source(), progress_.position,
                                                       {.epoch = progress_.epoch,
                                                        .pass = progress_.pass,
                                                        .bytes = kChunkBytes,
                                                        .cursor = progress_.cursor});
    OSTRAKA_CO_ASSIGN(
        const std::string answer,
        co_await shards_.read(std::move(command), requested_at + kMigrationCallLimit));
    std::optional<codec::MigrationPage> page = codec::read_migration_page(answer);
    if (!page.has_value()) {
      co_return std::unexpected(outdated());
    }
    OSTRAKA_CO_TRY(co_await put_page(std::move(page->pieces)));

    has_copied_ = true;
    bytes += answer.size();
    progress_.bytes += answer.size();
    progress_.keys += progress_.pass == 0 ? page->keys : 0;
    progress_.cursor = page->cursor;
    if (page->cursor.empty()) {
      progress_.position = page->upper;
    }
    if (page->cursor.empty() && page->upper.empty()) {
      co_return bytes;
    }
    const base::Instant now = parts_.executor.now();
    if (now - written_at_ >= kProgressEvery) {
      OSTRAKA_CO_TRY(co_await write(Writing::progress));
    } else if (progress_.pass == 0 && !is_switching(phase_)) {
      // Pass 0 idles half of the time, for the clients. Later passes must outpace the writes.
      co_await port::delay(now - requested_at);
    }
  }
}

// If a shard refuses its pieces, the whole page is resent, which is harmless for the other shards.
// A write with an unknown outcome could still arrive after a later page, so it ends the run.
port::Task<base::Status> MigrationRun::put_page(std::vector<codec::MigrationChunk> pieces) {
  for (unsigned attempts = 0;; ++attempts) {
    const auto answers = co_await port::all(import_calls(pieces));
    bool is_stored = true;
    for (const base::Result<std::string>& answer : answers) {
      if (answer.has_value() &&
          answer->find_first_not_of(static_cast<char>(codec::ValueKind::ok)) != std::string::npos) {
        co_return std::unexpected(outdated());
      }
      if (!answer.has_value() &&
          (base::certainty_of(answer.error().code) != base::Certainty::definite ||
           attempts == kPutAttemptsMax)) {
        co_return std::unexpected(answer.error());
      }
      is_stored = is_stored && answer.has_value();
    }
    if (is_stored) {
      co_return {};
    }
    co_await port::delay(kPutAgain);
  }
}

// One command per target shard, which keeps the pieces of each key in order.
std::vector<port::Task<base::Result<std::string>>> MigrationRun::import_calls(
    const std::vector<codec::MigrationChunk>& pieces) const {
  std::map<model::ShardId, codec::CommandBuilder> commands;
  std::string position;
  for (const codec::MigrationChunk& piece : pieces) {
    position.clear();
    codec::append_position(position, partition_, piece.key);
    const model::ShardRecord* const shard = parts_.router.map().find(target(), position);
    commands[shard == nullptr ? model::kMetaShard : shard->id].add(
        codec::import_chunk_operation(target(), progress_.epoch, piece));
  }
  std::vector<port::Task<base::Result<std::string>>> calls;
  calls.reserve(commands.size());
  for (auto& [shard, command] : commands) {
    calls.push_back(shards_.write(command.take(), parts_.executor.now() + kMigrationCallLimit));
  }
  return calls;
}

// Also notes the source's clocks, which later fence requests pass on to the target.
port::Task<base::Result<MigrationFences>> MigrationRun::fence_source(std::uint64_t round) {
  OSTRAKA_CO_ASSIGN(const MigrationFences from,
                    co_await set_fences(source(), FenceState::leaving, round));
  source_time_ms_ = from.log_time_ms;
  source_timestamp_ = from.timestamp;
  co_return from;
}

port::Task<base::Result<MigrationFences>> MigrationRun::set_fences(model::KeyspaceId keyspace,
                                                                   FenceState state,
                                                                   std::uint64_t round) {
  OSTRAKA_ASSERT(progress_.epoch != 0 && progress_.attempt != 0,
                 "a run records its epoch in the directory before it changes a migration fence");
  const codec::FenceRequest order{.state = state,
                                  .epoch = progress_.epoch,
                                  .attempt = progress_.attempt,
                                  .round = round,
                                  .log_time_ms = source_time_ms_,
                                  .timestamp = source_timestamp_};
  const std::string command = codec::set_fence_command(keyspace, {}, order);
  codec::Operation operation;
  OSTRAKA_CO_TRY(codec::CommandReader(command).next(operation));
  const auto at_position = [&operation](model::KeyspaceId, base::ByteView position) {
    operation.key = position;
    return operation;
  };
  MigrationFences fences;
  const auto add_report = [&fences](model::KeyspaceId,
                                    base::ByteView answer) -> base::Result<router::ShardReply> {
    const std::optional<codec::FenceReport> report = codec::read_fence_report(answer);
    if (!report.has_value()) {
      return std::unexpected(outdated());
    }
    fences.add(*report);
    return router::ShardReply{.upper = std::string(report->upper)};
  };
  OSTRAKA_CO_TRY(co_await shards_.call_all({.keyspaces = {keyspace},
                                            .encode = at_position,
                                            .read = add_report,
                                            .call_timeout = kMigrationCallLimit,
                                            .in_flight_max = kFencesAtOnce,
                                            .retries_errors = false}));
  // A broadcast skips a dropped keyspace, which must not count as fenced.
  if (parts_.router.map().was_dropped(keyspace)) {
    co_return std::unexpected(outdated());
  }
  co_return fences;
}

port::Task<base::Status> MigrationRun::write(Writing what) {
  const auto edit = [this, what](const ReadDirectory& now) { return change_of(now, what); };
  OSTRAKA_CO_TRY(co_await parts_.directory.update(edit, std::numeric_limits<unsigned>::max()));
  written_at_ = parts_.executor.now();
  co_await port::yield();  // the meta shard may still be applying the change
  co_return {};
}

// Only one writer can succeed for each directory version, so the version is a unique epoch that is
// higher than all earlier ones.
base::Result<DirectoryChange> MigrationRun::change_of(const ReadDirectory& now, Writing what) {
  const auto found =
      std::ranges::find(now.directory.keyspaces, sharded_, &model::KeyspaceRecord::id);
  if (found == now.directory.keyspaces.end() || found->progress.empty()) {
    return std::unexpected(outdated());
  }
  const std::optional<codec::MigrationProgress> stored = codec::decode_progress(found->progress);
  if (!stored.has_value()) {
    return base::fail(base::ErrorCode::corruption, "what the directory says of its move");
  }
  if (what == Writing::claim) {
    phase_ = found->phase;
    progress_ = *stored;
    progress_.epoch = now.version;
    progress_.attempt = stored->attempt == 0 ? now.version : stored->attempt;
  } else if (stored->epoch != progress_.epoch) {
    return std::unexpected(outdated());
  }
  DirectoryChange change;
  if (what != Writing::drop) {
    model::KeyspaceRecord record = *found;
    record.phase = phase_;
    record.progress = what == Writing::end ? std::string() : codec::encode_progress(progress_);
    change.put(record);
    return change;
  }
  OSTRAKA_ASSERT(targets_meta_shard(phase_) != progress_.is_rolled_back,
                 "a database's shards are dropped only when the meta shard serves it");
  change.remove(sharded_);
  for (const model::ShardRecord& shard : now.directory.shards) {
    if (shard.bounds.keyspace == sharded_) {
      change.remove(shard.id);
    }
  }
  return change;
}

}  // namespace

port::Task<bool> run_migration(MigrationParts parts, model::KeyspaceRecord keyspace) {
  MigrationRun run(parts, keyspace);
  if (const base::Status status = co_await run.run(); !status.has_value()) {
    run.log_progress("its migration was interrupted and will resume: " +
                     status.error().to_string());
  }
  co_return run.has_copied();
}

}  // namespace ostraka::cluster
