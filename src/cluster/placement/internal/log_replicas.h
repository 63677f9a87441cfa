// Plans the log-only replicas of shards (docs/design/0060).
//
// A keyspace names either their zones or only their number:
// - The replicas in such a zone are planned here, and the rest of the planner gets a ClusterInfo
//   without them.
// - With a number, the rest of the planner places all voters alike, and only the roles are chosen
//   here. The leader is a full replica, so balancing the leaders balances the full replicas.
//
// Threads: none. Ownership: points into the ClusterInfo, which outlives it.
#pragma once

#include "cluster/placement/internal/cluster_model.h"
#include "cluster/placement/placement.h"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::placement {

class LogReplicas {
 public:
  explicit LogReplicas(const ClusterInfo& cluster_info);

  // The same shards in the same order, without the replicas in the zones for log-only replicas.
  [[nodiscard]] const ClusterInfo& rest() const { return rest_.has_value() ? *rest_ : whole_; }

  // Completes a change_voters step that was planned from rest(). Returns false if too few voters or
  // full replicas would be left. `shard` is an index into ClusterInfo::shards, here and below.
  [[nodiscard]] bool add_voters(std::size_t shard, Cluster& cluster, Step& step) const;
  // Whether a zone for log-only replicas has a learner or a full replica of the shard.
  [[nodiscard]] bool is_changing(std::size_t shard) const;
  // Makes the log-only replicas outside their zones full replicas. This step comes before all
  // others, because the rest of the planner expects that those replicas can lead.
  [[nodiscard]] std::optional<Step> step_to_full_replicas(std::size_t shard, const Policy& policy,
                                                          Cluster& cluster) const;
  // A step without its shard; none if nothing is needed or possible. `is_merging`: the two shards
  // of a merge need their full replicas on the same nodes, so no role is given by number.
  [[nodiscard]] std::optional<Step> next_step(std::size_t shard, const Policy& policy,
                                              Cluster& cluster, bool is_merging);
  // The nodes for the log-only replicas of a new shard with this many other replicas.
  [[nodiscard]] std::vector<model::NodeId> founders(const Policy& policy, std::size_t others);

 private:
  [[nodiscard]] std::optional<Step> next_step_in(const std::string& zone, std::size_t wanted,
                                                 const ShardInfo& shard, const Policy& policy,
                                                 Cluster& cluster);
  // None if no node of the zone can take a replica.
  [[nodiscard]] model::NodeId take_emptiest(const std::string& zone, const Policy& policy,
                                            const ShardInfo& shard);

  const ClusterInfo& whole_;
  std::optional<ClusterInfo> rest_;            // none: no keyspace names such zones
  std::map<model::NodeId, std::size_t> held_;  // by node; planned steps count as done
};

}  // namespace ostraka::placement
