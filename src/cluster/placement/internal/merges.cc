#include "cluster/placement/internal/merges.h"

#include "cluster/placement/placement.h"

#include <map>

namespace ostraka::placement {
namespace {

// Two neighbours together may have at most this fraction of the split threshold.
constexpr double kSmall = 0.25;

bool is_small(double bytes, double operations, const model::KeyspaceRecord& keyspace) {
  const auto is_below = [](double value, std::uint64_t limit) {
    return limit == 0 || value <= kSmall * static_cast<double>(limit);
  };
  // A keyspace that never splits automatically is not merged automatically either.
  return (keyspace.split_bytes != 0 || keyspace.split_ops != 0) &&
         is_below(bytes, keyspace.split_bytes) && is_below(operations, keyspace.split_ops);
}

}  // namespace

bool is_small(const ShardInfo& shard, const model::KeyspaceRecord& keyspace) {
  return is_small(static_cast<double>(shard.bytes), shard.reads + shard.writes, keyspace);
}

std::vector<Merging> find_merges(const ClusterInfo& cluster_info, Cluster& cluster) {
  std::vector<Merging> merging(cluster_info.shards.size(), Merging::no);
  std::map<model::KeyspaceId, std::size_t> count;
  for (const ShardInfo& shard : cluster_info.shards) {
    ++count[shard.keyspace];
  }
  for (std::size_t i = 1; i < cluster_info.shards.size(); ++i) {
    const ShardInfo& left = cluster_info.shards[i - 1];
    const ShardInfo& right = cluster_info.shards[i];
    const Policy* policy = cluster.policy_of(right.keyspace);
    if (merging[i - 1] != Merging::no || left.keyspace != right.keyspace || policy == nullptr) {
      continue;
    }
    const bool may_be =
        count[right.keyspace] > kShardsPerNode * cluster.staying() && !left.recently_busy &&
        !right.recently_busy && !left.replicas_in_cooldown && !right.replicas_in_cooldown &&
        is_small(static_cast<double>(left.bytes) + static_cast<double>(right.bytes),
                 left.reads + left.writes + right.reads + right.writes, *policy->keyspace);
    if (!right.joins && !may_be) {
      continue;
    }
    merging[i - 1] = Merging::left;
    merging[i] = Merging::right;
    --count[right.keyspace];
  }
  return merging;
}

}  // namespace ostraka::placement
