// Balancing: among the stable shards, finds the leadership transfers and replica moves that reduce
// the imbalance most.
//
// Threads: none. Ownership: the cluster and the shards outlive it.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/placement/internal/cluster_model.h"

#include <array>
#include <cstddef>
#include <span>
#include <vector>

namespace ostraka::placement {

// A replica that should move off its node.
struct Surplus {
  double gain = 0;
  std::size_t shard = 0;  // index into ClusterInfo::shards
  NodeLoad* from = nullptr;
};

class Balance {
 public:
  // `threshold`: as in Cluster::gain(). A node that is receiving `copies_to_node` replicas is busy.
  Balance(Cluster& cluster, double threshold, std::size_t copies_to_node);

  // The voter that should replace the leader; null if the leader may stay. All `voters` can lead.
  // Allows at most `transfers` to or from a node.
  [[nodiscard]] NodeLoad* better_leader(const ShardInfo& shard, const Policy& policy,
                                        std::span<NodeLoad* const> voters,
                                        std::size_t transfers) const;
  // Records the shard if moving one of its replicas gains more than the best candidate so far.
  void consider(const ShardInfo& shard, std::size_t index, const Policy& policy,
                std::span<NodeLoad* const> voters);
  // One candidate per overloaded node, highest gain first.
  [[nodiscard]] std::vector<Surplus> surplus() const;

 private:
  // Targets are the emptiest nodes overall and among those that share a label with the donor,
  // because most replicas that are spread over zones can move only within their zone.
  static constexpr std::size_t kTargets = 5;
  struct Donor {
    std::array<NodeLoad*, kTargets> targets = {};
    Surplus best;
  };

  [[nodiscard]] bool is_worse_there(const Policy& policy, std::span<NodeLoad* const> voters,
                                    const NodeLoad* from, const NodeLoad& to) const;

  Cluster& cluster_;
  const double threshold_;
  std::vector<Donor> donors_;  // by node; no targets: the node is not overloaded
};

}  // namespace ostraka::placement
