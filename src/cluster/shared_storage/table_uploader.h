// Runs the flushes and compactions of the shards that this node leads, and limits what a keyspace
// may accumulate on this node while its flushes fall behind.
//
// A job has three phases: its first entry is in the log, it uploads, and its manifest is in the
// log. Any of them may be abandoned, which only leaves tables for the collector.
//
// Threads: one reactor. Limits: tables::kJobLanes jobs at a time, and one per shard.
#pragma once

#include "base/time.h"
#include "cluster/shared_storage/checkpoint_writer.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/shared_replica.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/write_pace.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "storage/kv/manifest_step.h"
#include "storage/kv/shared_storage.h"
#include "storage/tables/write/job.h"

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::cluster {

class TableUploader {
 public:
  TableUploader(SharedStorageParts& parts, const StoreMonitor& monitor,
                CheckpointWriter& checkpoints)
      : parts_(parts), monitor_(monitor), checkpoints_(checkpoints) {}

  void tick();
  void abandon_jobs() { slots_ = {}; }
  void stop() {
    abandon_jobs();
    tasks_.cancel();
  }

  // Of this node's replicas, as of the last tick.
  struct KeyspaceUse {
    std::uint64_t unflushed_bytes = 0;
    std::uint64_t led_table_bytes = 0;
    std::size_t runs_max = 0;
    std::size_t replicas = 0;
    WritePace pace = {};
  };
  [[nodiscard]] const std::map<model::KeyspaceId, KeyspaceUse>& keyspaces() const {
    return keyspaces_;
  }
  [[nodiscard]] std::uint64_t flushes() const { return flushes_; }
  [[nodiscard]] std::uint64_t compactions() const { return compactions_; }

 private:
  enum class Work : std::uint8_t { flush, compaction };
  struct LedShard {
    model::Epoch epoch;
    base::Instant unflushed_since = base::Instant::never();
    base::Instant last_started = {};
    std::array<base::Instant, 2> retry_at = {};  // by Work
    std::optional<tables::CompactionPlan> rest = {};
    std::size_t compactions_since_flush = 0;
  };
  struct Running {
    model::ShardId shard;
    Work work = Work::flush;
    tables::Location location;
    base::Instant deadline;  // for the entry that it waits for
    kv::CommitJob commit = {};
    bool is_uploaded = false;
    bool is_proposed = false;
    std::shared_ptr<tables::RunWriter> writer = {};  // only for tables:commit_before_upload
    SharedDraft draft = {};                          // of the checkpoint that follows a flush
    std::unique_ptr<port::TaskGroup> job = {};       // null until its first entry is applied
  };

  [[nodiscard]] std::optional<SharedReplica> find(model::ShardId shard) const {
    return find_shared_replica(parts_, shard);
  }
  void poll_replicas();
  void update_use(const std::vector<SharedReplica>& replicas);
  void help_if_stuck(const SharedReplica& shared);
  port::Task<> index_old_cache();
  bool hand_over(replica::Replica& leader);
  [[nodiscard]] std::uint64_t write_rate_of(const SharedReplica& shared) const;
  [[nodiscard]] std::optional<base::Error> backlog_error_of(const SharedReplica& shared) const;
  [[nodiscard]] std::optional<Work> due_work(const SharedReplica& shared);
  void begin(const SharedReplica& shared);
  // Returns false when the job is over.
  [[nodiscard]] bool advance(unsigned slot);
  [[nodiscard]] bool start_job(unsigned slot, kv::BegunJob begun);
  port::Task<base::Result<tables::JobResult>> flush(unsigned slot, tables::JobContext context,
                                                    tables::JobStart start);
  void on_job_closed(Running& running, const SharedReplica& shared);
  void on_uploaded(unsigned slot, base::Result<tables::JobResult> result);

  SharedStorageParts& parts_;
  const StoreMonitor& monitor_;
  CheckpointWriter& checkpoints_;
  std::map<model::KeyspaceId, KeyspaceUse> keyspaces_;
  std::map<model::ShardId, LedShard> led_;
  std::map<model::ShardId, base::Instant> stuck_since_;
  std::array<std::optional<Running>, tables::kJobLanes> slots_;
  base::Instant poll_at_;
  bool has_indexed_old_cache_ = false;
  std::uint64_t flushes_ = 0;
  std::uint64_t compactions_ = 0;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
