// Shard merge: the controller's side of storage/kv/reshard/merge.h (docs/design/0009). The left
// shard takes over the keys of its right neighbour without copying data.
//
// Invariant: at most one of the two shards serves the right shard's keys. The left shard's log
// alone decides whether the merge happens, and the right shard stays frozen while that is
// undecided.
//
// 1. The planner moves the replicas of both shards to the same nodes.
// 2. Freeze: the right shard stops serving, and waits until all its replicas have that entry.
// 3. Absorb: an entry in the left shard's log extends its bounds. It has no effect if the epoch,
//    bounds or membership have changed.
// 4. The right shard's record stays for kAnswersFor after all left replicas have caught up, so that
//    its sessions can still deduplicate resent writes. Then the record is removed.
//
// Failures:
// - A step fails: the controller retries with exponential backoff.
// - The controller dies after the freeze: the right shard asks the left shard to renounce the merge
//   and then thaws (agent/frozen_shards.h). Renouncing raises the left shard's epoch, which voids
//   any delayed absorb step.
// - The left shard has no leader after the freeze: the right shard stays frozen until it has one.
//
// The leaders' side of the protocol is in agent/merge_steps.h. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class AdminService;

class MergeController {
 public:
  struct Parts {
    port::Executor& executor;
    const ShardReports& reports;
    Log& log;
    // Adjacent shards are merged after they have been small and lightly loaded for this long.
    base::Duration merge_after;
  };

  explicit MergeController(const Parts& parts);

  void begin(AdminService& admin) { admin_ = &admin; }
  void stop();
  // Called when this node no longer leads the meta shard.
  void forget();

  // Validates an operator's request, {"shard":ID}, to merge a shard with its right neighbour, and
  // returns that neighbour. The replicas may still have to be co-located first.
  [[nodiscard]] base::Result<model::ShardId> neighbour(const std::string& body,
                                                       const model::Directory& directory) const;
  // Marks the shards that are too recently busy to merge, and those that are being merged.
  void mark(placement::ClusterInfo& cluster_info);
  void merge(model::ShardId left, model::ShardId right);
  // Describes the shard's merge in progress; empty if there is none.
  [[nodiscard]] std::string activity_of(model::ShardId shard) const;
  // Removes the records of merged shards once their replicas are no longer needed.
  void clear(const std::vector<model::ShardRecord>& shards, DirectoryChange& change);

 private:
  [[nodiscard]] base::Status check_size(const model::ShardRecord& left,
                                        const model::ShardRecord& right,
                                        const model::Directory& directory) const;
  [[nodiscard]] bool is_merging(model::ShardId shard) const;
  port::Task<base::Status> freeze_and_absorb(model::ShardId left, model::ShardId right,
                                             model::Epoch left_epoch);
  port::Task<base::Result<std::string>> ask_leader(model::ShardId shard, ShardStep step);
  void end(model::ShardId left, model::ShardId right, const base::Status& status);

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::map<model::ShardId, model::ShardId> merging_;  // right shard -> left shard
  // Until when a shard counts as too large or too busy to be merged.
  std::map<model::ShardId, base::Instant> recently_busy_;
  // Each failed attempt has frozen the right shard, so the next one waits twice as long.
  struct Backoff {
    base::Instant until;
    base::Duration pause;
  };
  std::map<model::ShardId, Backoff> backoffs_;
  std::map<model::ShardId, base::Instant> merged_;  // since when each record has been removable
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
