// Decides when the engine is flushed and how much of each log is then dropped.
//
// One flush is the checkpoint of all shards in the engine. It is triggered by log size or age, so
// that restart time is bounded and an idle shard pins no log. The shards' applied state is first
// written to the engine. That work and log compaction run in steps (shard_scan.h). A failed flush
// drops no log; if the engine reopens, all shards reload and replay.
// Threads: one reactor.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "replication/replica/proposals/write_throttle.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/internal/shard_scan.h"
#include "replication/replica_store/snapshot/catch_up_tracker.h"
#include "replication/replica_store/snapshot/snapshot_sender.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class Checkpointer {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  using OnFailed = std::move_only_function<void(const base::Error&)>;
  // The engine lost its unflushed data, so the shards must reload and replay. Returns false if some
  // could not; it is then called again at the next tick.
  using OnReopened = std::move_only_function<bool()>;

  // `kept_log` limits the log that all shards together retain before their checkpoints.
  Checkpointer(Context& context, const SnapshotSender& sender, base::Budget& kept_log,
               OnFailed on_failed, OnReopened on_reopened);
  ~Checkpointer();

  void add(model::ShardId shard, model::LogIndex flushed);
  void remove(model::ShardId shard) { shards_.erase(shard); }
  void start();
  void stop();
  // The shard's index in the last checkpoint.
  [[nodiscard]] model::LogIndex flushed(model::ShardId shard) const {
    const auto found = shards_.find(shard);
    return found == shards_.end() ? model::LogIndex() : found->second.flushed;
  }
  // False from a reopening of the engine until all replicas have loaded their state again.
  [[nodiscard]] bool is_loaded() const;
  // Flushes now, or again after the running flush. Fails if the engine reopens in between, because
  // the caller's writes are then lost.
  void flush(OnDone on_done);
  // Like flush(), but reports deadline_exceeded at `deadline`. One call at a time.
  void flush_until(base::Instant deadline, OnDone on_done);
  // A snapshot was installed. An ingest is durable without a flush.
  void set_flushed(model::ShardId shard, model::LogIndex index);
  // Takes a checkpoint now and retains no log before it.
  void renew_log();
  // The engine now holds the state at `index`, which may be lower than before.
  void on_state_stored(model::ShardId shard, model::LogIndex index);
  // Makes all shards reload their state from the engine and replay their logs from there.
  void reload();
  [[nodiscard]] std::uint64_t completed() const { return completed_; }
  // As of the last check of the file system.
  [[nodiscard]] bool is_out_of_space() const { return space_.left != replica::Space::enough; }
  [[nodiscard]] replica::Space space() const { return space_.left; }
  [[nodiscard]] DiskUse disk_use() const { return disk_use_; }
  // Follows the engine's write limit.
  [[nodiscard]] replica::WriteThrottle& throttle() { return throttle_; }

 private:
  // A shard's log index at the time when `written` log bytes had been written in total.
  struct Mark {
    model::LogIndex index;
    std::uint64_t written = 0;
  };

  struct Shard {
    Shard(base::Budget& kept_log, model::LogIndex flushed_in)
        : flushed(flushed_in), flushing(flushed_in), kept(&kept_log) {}

    model::LogIndex flushed;    // covered by the last checkpoint
    model::LogIndex flushing;   // covered by the running checkpoint
    model::LogIndex compacted;  // dropped from the log
    std::vector<Mark> marks;    // taken at checkpoints; a few, oldest first
    base::BudgetShare kept;     // retained log bytes at the last check
    CatchUpTracker catching_up;
  };

  void tick();
  void work(base::Instant now, const port::EngineStats& stats);
  // Makes the replicas reject writes while the engine is stalled.
  void hold_back(bool stalled);
  // Checks whether the file system is nearly full, and notifies the replicas of changes.
  void watch_file_system(const port::EngineStats& stats);
  // A full log or file system triggers a checkpoint that retains no log.
  void watch_space(const port::EngineStats& stats);
  [[nodiscard]] bool is_due(base::Instant now);
  void begin_flush();
  // Writes the shard's applied state to the engine, as part of the running flush.
  WorkMicroseconds write_out(model::ShardId id, Shard& shard);
  void on_written_out();
  void end_limited(const base::Status& status);
  void on_flushed(base::Status status);
  void mark(Shard& shard) const;
  WorkMicroseconds compact(model::ShardId id, Shard& shard);
  void compact_unquiesced();
  void track_catch_up(model::ShardId id, Shard& shard, replica::Replica& replica) const;
  // Whether the log may pin `pinned` bytes for the receiver of a snapshot.
  [[nodiscard]] bool may_pin_for_snapshot(replica::Replica& replica, std::uint64_t pinned,
                                          std::uint64_t pinned_max) const;
  // The last index after which the log still holds Options::log_history_bytes.
  [[nodiscard]] model::LogIndex history_end(Shard& shard) const;

  Context& context_;
  const SnapshotSender& sender_;
  base::Budget& kept_log_;
  OnFailed on_failed_;
  OnReopened on_reopened_;
  std::map<model::ShardId, Shard> shards_;
  ShardScan<Shard> writing_out_;
  ShardScan<Shard> compacting_;
  std::vector<OnDone> waiting_;  // for the next flush
  std::vector<OnDone> running_;
  bool flushing_ = false;
  bool stopped_ = false;
  bool stalled_ = false;          // the replicas are rejecting writes
  bool renewing_ = false;         // retain no log before the checkpoint
  bool unquiesced_only_ = false;  // compacting_ skips quiesced shards
  struct {
    std::uint64_t reserve = 0;
    replica::Space left = replica::Space::enough;  // of the file system
    bool near = false;                             // nearly short of space, so checked more often
    bool full = false;                             // a replica reports that it cannot write
    bool flush_due = false;                        // full, and no flush has begun since
  } space_;
  std::uint64_t completed_ = 0;
  std::uint64_t log_bytes_at_flush_ = 0;
  std::uint64_t interval_per_mille_ = 1000;  // scales the checkpoint size and age in Options
  std::uint64_t history_bytes_ = 0;          // Options::log_history_bytes, less on a small disk
  std::uint64_t engine_epoch_ = 0;
  std::uint64_t flush_epoch_ = 0;  // the engine's epoch when the flush began
  base::Instant flushed_at_;
  base::Instant work_at_;
  std::unique_ptr<port::Timer> timer_;
  OnDone limited_;                      // the pending callback of flush_until()
  std::unique_ptr<port::Timer> limit_;  // its deadline
  DiskUse disk_use_;
  replica::WriteThrottle throttle_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
