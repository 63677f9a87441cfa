// When the engine is flushed, and what of the logs is then dropped.
//
// A flush is the checkpoint of every shard of the engine at once. It is forced by log bytes or age,
// so that the time of a restart is bounded and an idle shard pins nothing. What shards have applied
// goes to the engine first, in steps; so do logs when they are shortened (shard_walk.h). Threads:
// one reactor.
#pragma once

#include "base/budget.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replica/replica.h"
#include "store/internal/context.h"
#include "store/internal/shard_scan.h"
#include "store/snapshot/snapshot_sender.h"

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
  // The engine lost what was not flushed: shards load and replay again.
  // False: not all could be loaded again; asked again at the next tick.
  using OnReopened = std::move_only_function<bool()>;

  // `kept_log`: what all shards may keep of their logs behind a checkpoint.
  Checkpointer(Context& context, const SnapshotSender& sender, base::Budget& kept_log,
               OnFailed on_failed, OnReopened on_reopened);
  ~Checkpointer();

  void add(model::ShardId shard, model::LogIndex flushed);
  void remove(model::ShardId shard) { shards_.erase(shard); }
  void start();
  void stop();
  // What the last checkpoint has of the shard.
  [[nodiscard]] model::LogIndex flushed(model::ShardId shard) const {
    const auto found = shards_.find(shard);
    return found == shards_.end() ? model::LogIndex() : found->second.flushed;
  }
  // False from a reopening of the engine until all replicas have loaded their state again.
  [[nodiscard]] bool is_loaded() const;
  // Flushes now, or once more behind a flush that is running. Fails when the engine is reopened in
  // between, since what the caller wrote is then lost.
  void flush(OnDone on_done);
  // The same for who cannot wait longer than that: deadline_exceeded then. One at a time.
  void flush_until(base::Instant deadline, OnDone on_done);
  // A snapshot was installed: an ingest is durable by itself.
  void set_flushed(model::ShardId shard, model::LogIndex index);
  // A checkpoint now, and nothing of the log is kept behind it.
  void renew_log();
  // The engine holds the state at `index` now, perhaps an earlier one than before.
  void on_state_stored(model::ShardId shard, model::LogIndex index);
  // All shards load their state from the engine again, and replay their logs from there.
  void reload();
  [[nodiscard]] std::uint64_t completed() const { return completed_; }
  // As of the last look at the file system.
  [[nodiscard]] bool is_out_of_space() const { return space_.left != replica::Space::enough; }
  [[nodiscard]] replica::Space space() const { return space_.left; }
  [[nodiscard]] DiskUse disk_use() const { return disk_use_; }

 private:
  // Where the log of a shard was when so many bytes of log had been written.
  struct Mark {
    model::LogIndex index;
    std::uint64_t written = 0;
  };

  struct Shard {
    Shard(base::Budget& kept_log, model::LogIndex flushed_in)
        : flushed(flushed_in), flushing(flushed_in), kept(&kept_log) {}

    model::LogIndex flushed;    // covered by the last checkpoint
    model::LogIndex flushing;   // covered by the one that is running
    model::LogIndex compacted;  // dropped from the log
    std::vector<Mark> marks;    // of checkpoints; oldest first, a few
    base::BudgetShare kept;     // of the log, at the last look
  };

  void tick();
  void work(base::Instant now, const port::EngineStats& stats);
  // Has the replicas refuse writes while the engine cannot take them.
  void hold_back(bool stalled);
  // Whether the file system is nearly full; told to the replicas when that changes.
  void watch_file_system(const port::EngineStats& stats);
  // A full log or file system is met by a checkpoint, behind which nothing of the log is kept.
  void watch_space(const port::EngineStats& stats);
  [[nodiscard]] bool is_due(base::Instant now);
  void begin_flush();
  // Of a flush that has begun: what the shard has applied goes to the engine.
  WorkMicroseconds write_out(model::ShardId id, Shard& shard);
  void on_written_out();
  void end_limited(const base::Status& status);
  void on_flushed(base::Status status);
  void mark(Shard& shard) const;
  WorkMicroseconds compact(model::ShardId id, Shard& shard);
  void compact_unquiesced();
  // The last index behind which the log holds Options::log_history_bytes.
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
  bool stalled_ = false;          // the replicas have been told to refuse writes
  bool renewing_ = false;         // what lies behind the checkpoint is not kept
  bool unquiesced_only_ = false;  // of compacting_
  struct {
    std::uint64_t reserve = 0;
    replica::Space left = replica::Space::enough;  // of the file system
    bool near = false;                             // it is looked at more often
    bool full = false;                             // a replica says that it cannot write
    bool flush_due = false;                        // full, and no flush has begun since
  } space_;
  std::uint64_t completed_ = 0;
  std::uint64_t log_bytes_at_flush_ = 0;
  std::uint64_t interval_per_mille_ = 1000;  // of the bytes and the age of Options
  std::uint64_t history_bytes_ = 0;          // Options::log_history_bytes, less on a small disk
  std::uint64_t engine_epoch_ = 0;
  std::uint64_t flush_epoch_ = 0;  // of the engine, when the flush began
  base::Instant flushed_at_;
  base::Instant work_at_;
  std::unique_ptr<port::Timer> timer_;
  OnDone limited_;                      // of flush_until(), until it was called
  std::unique_ptr<port::Timer> limit_;  // when that is
  DiskUse disk_use_;
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::store
