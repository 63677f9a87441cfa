// Tests the text format of ClusterInfo.
#include "cluster/placement/cluster_info_text.h"

#include <gtest/gtest.h>

namespace ostraka::placement {
namespace {

TEST(ClusterInfoText, ComesBack) {
  ClusterInfo cluster_info;
  cluster_info.nodes.push_back({.id = model::NodeId(3),
                                .labels = {{"zone", "a b"}, {"host", "m=7"}},
                                .capacity = 1.5,
                                .alive = false,
                                .declared_dead = true,
                                .draining = true,
                                .cpu = 0.25,
                                .disk_used = 7,
                                .disk_free = 9});
  cluster_info.keyspaces.push_back({.id = model::KeyspaceId(0x10000),
                                    .name = "orders",
                                    .database = 17,
                                    .partition = model::Partition::slots,
                                    .replicas = 5,
                                    .spread = {"zone", "host"},
                                    .prefer_leader = "zone=a"});
  ShardInfo shard;
  shard.id = model::ShardId(2);
  shard.keyspace = model::KeyspaceId(0x10000);
  shard.replicas = {{.node = model::NodeId(3)},
                    {.node = model::NodeId(4), .voter = false, .caught_up = false}};
  shard.leader = model::NodeId(3);
  shard.reads = 0.125;
  shard.changing = true;
  shard.split_at = std::string("\0%\xff", 3);
  cluster_info.shards.push_back(shard);
  cluster_info.balancing = true;
  const auto read = parse_cluster_info(print_cluster_info(cluster_info));
  ASSERT_TRUE(read.has_value()) << read.error().context;
  EXPECT_EQ(*read, cluster_info) << print_cluster_info(cluster_info);
}

TEST(ClusterInfoText, SaysWhichLineIsWrong) {
  const auto error_of = [](std::string_view text) {
    const auto read = parse_cluster_info(text);
    return read.has_value() ? "" : read.error().context;
  };
  EXPECT_EQ(error_of("\n# a comment\nnode 1 zone=a  # another\r\n"), "");
  EXPECT_EQ(error_of("node 1\nnode x\n"), "line 2: cannot read 'node x'");
  EXPECT_EQ(error_of("node 1 @capacity=-1"), "line 1: cannot read '@capacity=-1'");
  EXPECT_EQ(error_of("shard 2 65536 1* 2 @reads=nan"), "line 1: cannot read '@reads=nan'");
  EXPECT_EQ(error_of("node 1 @lots"), "line 1: cannot read '@lots'");
  EXPECT_EQ(error_of("keyspace 1 a%2"), "line 1: cannot read 'keyspace 1 a%2'");
  EXPECT_EQ(error_of("keyspace 1"), "line 1: cannot read 'keyspace 1'");
  EXPECT_EQ(error_of("keyspace 1 a @spread=,zone"), "line 1: cannot read '@spread=,zone'");
}

}  // namespace
}  // namespace ostraka::placement
