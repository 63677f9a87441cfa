// Which shards a split by load would help.
#include "base/assert.h"
#include "cluster/placement/internal/cluster_model.h"
#include "cluster/placement/placement.h"

#include <algorithm>
#include <map>
#include <optional>

namespace ostraka::placement {
namespace {

// A hot shard exceeds an even share of its keyspace's load by this factor. The margin absorbs
// fluctuations, and the effect of a few popular keys.
constexpr double kHotFactor = 1.25;

std::size_t count_leading_nodes(Cluster& cluster, const Policy& policy) {
  return static_cast<std::size_t>(
      std::ranges::count_if(cluster.places(), [&](const NodeLoad& node) {
        return node.accepts_replicas() && policy.prefers(node) && !policy.excludes(node);
      }));
}

}  // namespace

std::vector<model::ShardId> hot_shards(const ClusterInfo& cluster_info,
                                       std::span<const double> loads, std::size_t reactors) {
  OSTRAKA_ASSERT(loads.size() == cluster_info.shards.size(), "one load for each shard");
  std::map<model::KeyspaceId, double> totals;
  for (std::size_t i = 0; i < loads.size(); ++i) {
    totals[cluster_info.shards[i].keyspace] += loads[i];
  }
  // The main reactor runs shards only if it is the only one.
  const std::size_t shards_per_node = std::max(kShardsPerNode + 1, reactors) - 1;
  std::optional<Cluster> cluster;  // an idle cluster does not need it
  std::vector<model::ShardId> hot;
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    const auto limit = static_cast<double>(keyspace.split_ops);
    if (keyspace.split_ops == 0 || totals[keyspace.id] <= limit) {
      continue;
    }
    if (!cluster.has_value()) {
      cluster.emplace(cluster_info);
    }
    const std::size_t nodes = count_leading_nodes(*cluster, *cluster->policy_of(keyspace.id));
    const double share = totals[keyspace.id] /
                         static_cast<double>(std::max<std::size_t>(nodes, 1) * shards_per_node);
    for (std::size_t i = 0; i < loads.size(); ++i) {
      const ShardInfo& shard = cluster_info.shards[i];
      if (shard.keyspace == keyspace.id && !shard.changing &&
          loads[i] > std::max(limit, kHotFactor * share)) {
        hot.push_back(shard.id);
      }
    }
  }
  return hot;
}

}  // namespace ostraka::placement
