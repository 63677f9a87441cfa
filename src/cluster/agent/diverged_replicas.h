// Handles local primary-backup replicas that have diverged: they hold acknowledged writes that a
// failover lost (docs/design/0021).
//
// One replica is handled at a time. Its lost writes are saved to a file, the loss is recorded in
// the directory, and only then is the replica deleted, to be recreated from a snapshot. After a
// crash or an error, the whole sequence is repeated.
//
// Threads: one reactor; the file is written through Executor::run_blocking.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <vector>

namespace ostraka::cluster {

class DivergedReplicas {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::LogStore& wal;
    port::FileSystem& files;
    DirectoryAccess& directory;
    Log& log;
    model::NodeId self;
    const ShardReports& reports;
  };

  DivergedReplicas(const Parts& parts, std::function<void()> on_deleted);

  void check_shards(const std::vector<model::ShardId>& shards);
  // Counted since the process started.
  [[nodiscard]] std::uint64_t lost_writes() const { return lost_writes_; }
  void stop() { replacing_.cancel(); }

 private:
  [[nodiscard]] bool has_other_primary(model::ShardId shard) const;
  // The lost writes are in the log entries from `lost.from` to before `end`.
  port::Task<> replace(model::ShardId shard, model::LostWrites lost, model::LogIndex end);
  // Also counts the writes in `lost`.
  port::Task<base::Status> save_writes(model::ShardId shard, model::LostWrites* lost,
                                       model::LogIndex end);
  port::Task<base::Status> record_loss(model::ShardId shard, model::LostWrites lost);
  void delete_replica(model::ShardId shard, const model::LostWrites& lost);

  Parts parts_;
  std::function<void()> on_deleted_;
  base::Instant retry_at_;
  std::uint64_t lost_writes_ = 0;
  port::TaskGroup replacing_{parts_.executor};
};

}  // namespace ostraka::cluster
