// Plans the read replicas of shards: learners that stay, in zones where their keyspace has no
// voter.
//
// The rest of the planner takes every learner for a move in progress, so it gets a ClusterInfo
// without them. The zone alone tells the two apart, and nothing has to be stored.
// Threads: none. Ownership: points into the ClusterInfo, which outlives it.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/placement/internal/cluster_model.h"
#include "cluster/placement/placement.h"
#include "model/directory.h"

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::placement {

class ReadReplicas {
 public:
  explicit ReadReplicas(const ClusterInfo& cluster_info);

  // The same shards in the same order, without their read replicas.
  [[nodiscard]] const ClusterInfo& rest() const { return rest_.has_value() ? *rest_ : whole_; }
  // `shard` is an index into ClusterInfo::shards, here and below.
  [[nodiscard]] std::span<const ReplicaInfo> of(std::size_t shard) const;
  // Counts the read replicas that are being copied. Call it once the voters have had their turn, so
  // that a slow link to a read replica never delays a repair.
  void count_copies(Cluster& cluster) const;
  // An add_learner or remove_learner step without its shard; none if nothing is needed or possible.
  [[nodiscard]] std::optional<Step> next_step(std::size_t shard, const Policy& policy,
                                              Cluster& cluster, const Limits& limits);

 private:
  struct Zone {
    const ShardInfo& shard;
    std::size_t wanted = 0;
    NodeLoads nodes = {};
    std::vector<ReplicaInfo> replicas = {};
  };

  [[nodiscard]] std::optional<Step> next_step(const Zone& zone, Cluster& cluster,
                                              const Limits& limits);
  [[nodiscard]] NodeLoad* emptiest(const Zone& zone, const Limits& limits);
  [[nodiscard]] const ReplicaInfo& worst(const Zone& zone, Cluster& cluster);

  const ClusterInfo& whole_;
  std::optional<ClusterInfo> rest_;  // none: no keyspace has read replicas
  std::vector<std::vector<ReplicaInfo>> by_shard_;
  std::map<model::NodeId, std::size_t> held_;  // by node; planned steps count as done
};

}  // namespace ostraka::placement
