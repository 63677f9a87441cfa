// Keeps the planner from handing a shard again and again to a node that fails to lead it. Each
// attempt interrupts the shard's writes, whatever makes it fail. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/placement/cluster_info.h"
#include "model/ids.h"

#include <map>
#include <utility>

namespace ostraka::cluster {

class FailedTransfers {
 public:
  // Returns true for the failure with which the pauses begin.
  bool note(model::ShardId shard, model::NodeId to, bool has_failed, base::Instant now);
  // Marks the replicas as unfit until their next attempt. A node that was down starts afresh.
  void mark(placement::ClusterInfo& cluster_info, base::Instant now);
  void forget() { failures_.clear(); }

 private:
  struct Failures {
    int count = 0;  // consecutive
    base::Duration pause;
    base::Instant next_attempt;
  };

  std::map<std::pair<model::ShardId, model::NodeId>, Failures> failures_;
};

}  // namespace ostraka::cluster
