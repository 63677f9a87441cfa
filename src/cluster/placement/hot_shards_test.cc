// Tests how far a busy keyspace is split.
#include "cluster/placement/cluster_test.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::placement {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

ClusterInfo under_load(std::uint32_t nodes, std::size_t shards, double operations) {
  ClusterInfo cluster_info = testing::new_cluster(nodes, shards, testing::orders(3));
  for (ShardInfo& shard : cluster_info.shards) {
    shard.reads = operations / static_cast<double>(shards);
    shard.writes = 0;
    shard.split_at = "m";
  }
  return cluster_info;
}

std::vector<model::ShardId> find_hot(const ClusterInfo& cluster_info, std::size_t reactors = 1) {
  std::vector<double> loads(cluster_info.shards.size());
  std::ranges::transform(cluster_info.shards, loads.begin(), &ShardInfo::reads);
  return hot_shards(cluster_info, loads, reactors);
}

// The number of shards when the controller has nothing left to do.
std::size_t final_shards(ClusterInfo cluster_info, std::size_t reactors = 1) {
  PlacementSimulator cluster(std::move(cluster_info), 1e9);
  for (int round = 0; round < 100; ++round) {
    const std::vector<model::ShardId> hot = find_hot(cluster.cluster_info(), reactors);
    for (ShardInfo& shard : cluster.cluster_info().shards) {
      shard.is_hot = std::ranges::count(hot, shard.id) != 0;
      shard.split_at = "m";
    }
    testing::turn(cluster, {.split = true});
  }
  return cluster.cluster_info().shards.size();
}

TEST(HotShards, AnEvenLoadSplitsNothingHoweverHighItIs) {
  EXPECT_EQ(final_shards(under_load(3, 6, 1e6)), 6U);
}

TEST(HotShards, AKeyspaceGrowsUntilItCanUseEveryNodeAndReactor) {
  EXPECT_EQ(final_shards(under_load(3, 1, 1e6)), 8U);
  EXPECT_EQ(final_shards(under_load(4, 6, 1e6)), 12U);
  EXPECT_EQ(final_shards(under_load(9, 6, 1e6)), 24U);
  EXPECT_EQ(final_shards(under_load(3, 6, 1e6), /*reactors=*/9), 24U);
}

TEST(HotShards, NoShardIsSplitBelowTheLimitOfItsKeyspace) {
  EXPECT_EQ(final_shards(under_load(9, 1, 16'000)), 4U);
  ClusterInfo cluster_info = under_load(9, 1, 1e6);
  cluster_info.keyspaces.front().split_ops = 0;
  EXPECT_THAT(find_hot(cluster_info), IsEmpty());
}

TEST(HotShards, OnlyTheShardWithTooMuchOfTheLoadIsHot) {
  ClusterInfo cluster_info = under_load(3, 6, 1e6);
  cluster_info.shards[4].reads *= 2;
  EXPECT_THAT(find_hot(cluster_info), ElementsAre(cluster_info.shards[4].id));
}

TEST(HotShards, NodesThatCannotLeadAddNoCapacity) {
  ClusterInfo cluster_info = under_load(6, 6, 1e6);
  EXPECT_EQ(find_hot(cluster_info).size(), 6U);
  ClusterInfo with_preference = cluster_info;
  with_preference.keyspaces.front().prefer_leader = "zone=a";
  for (std::size_t i = 0; i < 3; ++i) {
    with_preference.nodes[i].labels["zone"] = "a";
  }
  EXPECT_THAT(find_hot(with_preference), IsEmpty());
  cluster_info.nodes[0].alive = false;
  cluster_info.nodes[1].draining = true;
  cluster_info.nodes[2].labels["witness"] = "true";
  EXPECT_THAT(find_hot(cluster_info), IsEmpty());
}

}  // namespace
}  // namespace ostraka::placement
