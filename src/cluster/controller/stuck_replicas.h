// Finds replicas on live nodes that will never catch up, and removes them from their groups. The
// plan then adds a fresh learner, possibly on the same node. There are two kinds:
// - A replica whose node reports that it has lost its state.
// - A learner that does not answer. Its leader may hold a late acknowledgement from an earlier
//   replica on that node, and then never sends it the log. A learner whose snapshots keep failing
//   is reported in the same way.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/placement/placement.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "model/ids.h"

#include <map>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class StuckReplicas {
 public:
  StuckReplicas(const ShardReports& shards, const NodeReports& nodes)
      : shards_(shards), nodes_(nodes) {}

  // Marks the affected shards as changing, so that the plan leaves them alone.
  [[nodiscard]] std::vector<placement::Step> removals(placement::ClusterInfo& cluster_info,
                                                      base::Instant now);
  void forget() { silent_since_.clear(); }

 private:
  using Replica = std::pair<model::ShardId, model::NodeId>;

  void note_silent_learners(const placement::ClusterInfo& cluster_info, base::Instant now);

  const ShardReports& shards_;
  const NodeReports& nodes_;
  std::map<Replica, base::Instant> silent_since_;
};

}  // namespace ostraka::cluster
