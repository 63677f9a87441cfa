// What may move for the sake of evenness: of all shards that are calm, the leadership or the copy
// whose move helps most.
//
// Threads: none. Ownership: the cluster and the shards outlive it.
#pragma once

#include "placement/cluster_info.h"
#include "placement/internal/cluster_model.h"

#include <array>
#include <cstddef>
#include <span>
#include <vector>

namespace ostraka::placement {

// A copy that its node would better be without.
struct Surplus {
  double gain = 0;
  std::size_t shard = 0;  // in Picture::shards
  NodeLoad* from = nullptr;
};

class Balance {
 public:
  // `threshold`: as in Cluster::worth(). A node that gets `copies_to_node` already is busy.
  Balance(Cluster& cluster, double threshold, std::size_t copies_to_node);

  // The voter that should lead in place of the leader; null when that one may stay. `voters` can
  // all lead. At most `transfers` to or from a node.
  [[nodiscard]] NodeLoad* better_leader(const ShardInfo& shard, const Policy& policy,
                                        std::span<NodeLoad* const> voters,
                                        std::size_t transfers) const;
  // Remembers the shard when moving one of its copies helps more than what was seen before.
  void consider(const ShardInfo& shard, std::size_t index, const Policy& policy,
                std::span<NodeLoad* const> voters);
  // One of each node that has more than others, the most worth first.
  [[nodiscard]] std::vector<Surplus> surplus() const;

 private:
  // The emptiest nodes, of all and of those that share a label with the one that gives: where
  // copies are spread over zones, most can move within their zone only.
  static constexpr std::size_t kTargets = 5;
  struct Donor {
    std::array<NodeLoad*, kTargets> targets = {};
    Surplus best;
  };

  [[nodiscard]] bool is_worse_there(const Policy& policy, std::span<NodeLoad* const> voters,
                                    const NodeLoad* from, const NodeLoad& to) const;

  Cluster& cluster_;
  const double threshold_;
  std::vector<Donor> donors_;  // by place; without targets: it has no more than others
};

}  // namespace ostraka::placement
