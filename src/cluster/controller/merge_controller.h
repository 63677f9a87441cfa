// The part of the controller that merges neighbouring shards: which ones may be, the steps in their
// order, and when nothing is left to answer for the shard that was merged.
//
// A merge that is broken off, here or by a crash, does no harm: the right shard thaws by itself
// (frozen_shards.h). Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "placement/cluster_info.h"
#include "port/executor.h"

#include <map>
#include <memory>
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
    // Neighbours are merged that were small and quiet for so long.
    base::Duration merge_after;
  };

  explicit MergeController(const Parts& parts);

  void begin(AdminService& admin) { admin_ = &admin; }
  void stop();
  // Another node leads the home shard.
  void forget();

  // An operator wants a shard to take its right neighbour: {"shard":ID}. Who that is, when it can
  // be done; the copies may have to be brought together first.
  [[nodiscard]] base::Result<model::ShardId> neighbour(const std::string& body,
                                                       const model::Directory& directory) const;
  // Says of each shard whether it may be merged now, and which are being merged.
  void mark(placement::ClusterInfo& cluster_info);
  void merge(model::ShardId left, model::ShardId right);
  // What is being done with a shard, for people; empty: nothing.
  [[nodiscard]] std::string activity_of(model::ShardId shard) const;
  // Takes the records away of shards that were merged, when nobody needs their copies any more.
  void clear(const std::vector<model::ShardRecord>& shards, DirectoryChange& change);

 private:
  [[nodiscard]] base::Status check_size(const model::ShardRecord& left,
                                        const model::ShardRecord& right,
                                        const model::Directory& directory) const;
  [[nodiscard]] bool is_merging(model::ShardId shard) const;
  void on_frozen(model::ShardId left, model::ShardId right, const std::string& order);
  void end(model::ShardId left, model::ShardId right, const base::Status& status);

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::map<model::ShardId, model::ShardId> merging_;  // right to left
  // Until when a shard counts as too large or too busy to be merged.
  std::map<model::ShardId, base::Instant> recently_busy_;
  // Each failed attempt has frozen the right shard, so the next one waits twice as long.
  struct Backoff {
    base::Instant until;
    base::Duration pause;
  };
  std::map<model::ShardId, Backoff> backoffs_;
  std::map<model::ShardId, base::Instant> merged_;  // since when that is known here
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
