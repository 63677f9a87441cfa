// Tests which unavailable shards count as lost.
#include "cluster/migration/migration_obstacles.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

namespace ostraka::cluster {
namespace {

// Nodes 1 to 3 vote, and nodes 4 and 5 have read replicas. Those that `is_up` excludes are silent.
ShardOutage outage_with(bool (*is_up)(std::uint32_t node)) {
  const model::KeyspaceId keyspace(17);
  model::Directory directory;
  placement::ClusterInfo cluster_info;
  cluster_info.keyspaces.emplace_back().id = keyspace;
  cluster_info.keyspaces.back().read_replicas["far"] = 2;
  model::ShardRecord& record = directory.shards.emplace_back();
  placement::ShardInfo& shard = cluster_info.shards.emplace_back();
  record.id = shard.id = model::ShardId(7);
  record.bounds.keyspace = shard.keyspace = keyspace;
  for (std::uint32_t number = 1; number <= 5; ++number) {
    placement::NodeInfo& node = cluster_info.nodes.emplace_back();
    node.id = model::NodeId(number);
    node.alive = is_up(number);
    node.labels["zone"] = number > 3 ? "far" : "near";
    record.replica_nodes.push_back({.node = node.id, .incarnation = {}});
    shard.replicas.push_back({.node = node.id});
  }
  const auto silence = [is_up](model::NodeId node) {
    return base::Duration::seconds(is_up(node.value()) ? 0 : 60);
  };
  return outage_of(directory, cluster_info, keyspace, silence, base::Duration::seconds(300));
}

TEST(MigrationObstacles, ReadReplicasAreNoPartOfTheQuorum) {
  EXPECT_THAT(outage_with([](std::uint32_t node) { return node > 2; }).lost, testing::SizeIs(1));
  EXPECT_THAT(outage_with([](std::uint32_t node) { return node < 3; }).lost, testing::IsEmpty());
}

}  // namespace
}  // namespace ostraka::cluster
