// Tests the planner on specific cluster scenarios.
#include "base/plant_bug.h"
#include "cluster/placement/cluster_info_text.h"
#include "cluster/placement/cluster_test.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::placement {
namespace {

using testing::new_cluster;
using testing::orders;
using testing::settle;

constexpr double kSpeed = 32e6;  // two rounds per shard

std::size_t replicas_on(const ClusterInfo& cluster_info, std::uint32_t node) {
  return static_cast<std::size_t>(
      std::ranges::count_if(cluster_info.shards, [node](const ShardInfo& shard) {
        return std::ranges::find(shard.replicas, model::NodeId(node), &ReplicaInfo::node) !=
               shard.replicas.end();
      }));
}

void lose(PlacementSimulator& cluster, std::uint32_t node) {
  cluster.set_alive(model::NodeId(node), false);
  cluster.cluster_info().nodes[node - 1].declared_dead = true;
}

TEST(Plan, LeavesANewClusterAlone) {
  for (const std::uint32_t nodes : {1U, 2U, 3U, 5U, 9U}) {
    for (const std::uint8_t replicas : std::initializer_list<std::uint8_t>{1, 3, 5}) {
      const ClusterInfo cluster_info = new_cluster(nodes, 90, orders(replicas));
      for (const Step& step : plan(cluster_info, {}).steps) {
        ADD_FAILURE() << nodes << " nodes: " << to_text(step);
      }
    }
  }
}

TEST(Plan, ANodeThatJoinsTakesItsShare) {
  PlacementSimulator cluster(new_cluster(3, 90, orders(3)), kSpeed);
  cluster.cluster_info().nodes.push_back(testing::node_in(4, 0));
  settle(cluster, 500);
  const Overview now = overview(cluster.cluster_info());
  EXPECT_LE(now.imbalance.replicas, 0.1);
  EXPECT_LE(now.imbalance.leaders, 0.1);
  EXPECT_LE(now.imbalance.load, 0.1);
  EXPECT_EQ(cluster.violation(), "");
  // 270 replicas over four nodes: no move was wasted.
  EXPECT_LE(cluster.counts().replica_copies, 68U);
}

TEST(Plan, AShardMovesWhenTheSuccessorsOfAllItsVotersAreReadyAtOnce) {
  ClusterInfo cluster_info = new_cluster(3, 1, orders(3));
  for (std::uint32_t id = 4; id <= 6; ++id) {
    cluster_info.nodes[id - 4].draining = true;
    cluster_info.nodes.push_back(testing::node_in(id, 0));
    cluster_info.shards[0].replicas.push_back({.node = model::NodeId(id), .voter = false});
  }
  PlacementSimulator cluster(std::move(cluster_info), kSpeed);
  settle(cluster, 20);
  for (const ReplicaInfo& replica : cluster.cluster_info().shards[0].replicas) {
    EXPECT_TRUE(replica.voter && replica.node > model::NodeId(3)) << replica.node.value();
  }
}

TEST(Plan, ANodeReceivesNoReplicaWhoseChangeLogWouldFillItsDisk) {
  for (const std::uint64_t log_gb : {0U, 100U}) {
    ClusterInfo cluster_info = new_cluster(3, 12, orders(3));
    cluster_info.nodes.push_back(testing::node_in(4, 0));
    cluster_info.nodes.back().disk_free = std::uint64_t{100} << 30;
    for (ShardInfo& shard : cluster_info.shards) {
      shard.change_log_bytes = log_gb << 30;
    }
    PlacementSimulator cluster(std::move(cluster_info), kSpeed);
    settle(cluster, 500);
    EXPECT_EQ(replicas_on(cluster.cluster_info(), 4) == 0, log_gb != 0);
  }
}

TEST(Plan, TooFewNodesGiveAShardFewerReplicasButNeverTwo) {
  EXPECT_EQ(new_cluster(2, 1, orders(3)).shards.front().replicas.size(), 1U);
  PlacementSimulator cluster(new_cluster(1, 4, orders(5)), kSpeed);
  for (const auto& [node, replicas] : {std::pair(2U, 1U), std::pair(3U, 3U)}) {
    cluster.cluster_info().nodes.push_back(testing::node_in(node, 0));
    settle(cluster, 100);
    for (const ShardInfo& shard : cluster.cluster_info().shards) {
      EXPECT_EQ(shard.replicas.size(), replicas) << node << " nodes";
    }
  }
}

TEST(Plan, AnAbsentMemberIsAFounderOnlyIfTheShardNeedsIt) {
  for (const bool is_dead : {false, true}) {
    for (const std::uint32_t nodes : {3U, 4U}) {
      ClusterInfo cluster_info = new_cluster(nodes, 0, orders(3));
      cluster_info.nodes[0].alive = false;
      cluster_info.nodes[0].declared_dead = is_dead;
      for (const std::vector<model::NodeId>& founders : place(cluster_info, orders(3), 6)) {
        ASSERT_EQ(founders.size(), 3U);
        EXPECT_EQ(std::ranges::count(founders, model::NodeId(1)), nodes == 3 ? 1 : 0);
        EXPECT_EQ(founders.back() == model::NodeId(1), nodes == 3) << "it must not lead";
      }
    }
  }
}

TEST(Plan, AnAbsentWitnessIsALogOnlyFounder) {
  model::KeyspaceRecord keyspace = orders(2);
  keyspace.log_replicas = {{"a", 1}};
  for (const bool is_dead : {false, true}) {
    ClusterInfo cluster_info = new_cluster(3, 0, keyspace, /*zones=*/3);
    cluster_info.nodes[2].alive = false;
    cluster_info.nodes[2].declared_dead = is_dead;
    EXPECT_EQ(place(cluster_info, keyspace, 1).front().size(), 3U);
  }
}

TEST(Plan, ASecondReplicaVotesWhileTheThirdMemberIsAbsent) {
  for (const bool is_dead : {false, true}) {
    PlacementSimulator cluster(new_cluster(1, 4, orders(3)), kSpeed);
    std::vector<NodeInfo>& nodes = cluster.cluster_info().nodes;
    const auto expect_voters = [&cluster](std::ptrdiff_t voters) {
      settle(cluster, 100);
      for (const ShardInfo& shard : cluster.cluster_info().shards) {
        EXPECT_EQ(std::ranges::count(shard.replicas, true, &ReplicaInfo::voter), voters);
      }
    };
    nodes.push_back(testing::node_in(2, 0));
    nodes.push_back({.id = model::NodeId(3), .alive = false, .declared_dead = is_dead});
    expect_voters(2);
    nodes.pop_back();
    expect_voters(2);
    nodes.push_back(testing::node_in(4, 0));
    expect_voters(3);
    EXPECT_EQ(cluster.violation(), "");
  }
}

TEST(Plan, ReplicasDifferInTheHostAndInTheLabelsOfTheSpread) {
  for (const std::string label : {"host", "rack", "zone"}) {
    PlacementSimulator cluster(new_cluster(4, 12, orders(3, {"rack"})), kSpeed);
    for (NodeInfo& node : cluster.cluster_info().nodes) {
      node.labels[label] = std::to_string(std::max(node.id.value(), 2U));
    }
    settle(cluster, 200);
    const ClusterInfo& now = cluster.cluster_info();
    EXPECT_EQ(replicas_on(now, 1) + replicas_on(now, 2), label == "zone" ? 18U : 12U) << label;
  }
}

TEST(Plan, ANodeGetsNoReplicaFrom85PercentOfItsDisk) {
  for (const std::uint64_t used_gb : {84U, 85U}) {
    PlacementSimulator cluster(new_cluster(3, 4, orders(3)), kSpeed);
    NodeInfo& joined = cluster.cluster_info().nodes.emplace_back(testing::node_in(4, 0));
    joined.disk_used = used_gb << 30;
    joined.disk_free = (100 - used_gb) << 30;
    lose(cluster, 1);
    settle(cluster, 100);
    EXPECT_EQ(replicas_on(cluster.cluster_info(), 4), used_gb == 84 ? 4U : 0U);
  }
}

TEST(Plan, ABusyNodeGetsAReplicaOnlyIfNoOtherNodeIsEligible) {
  for (const bool has_idle_node : {true, false}) {
    PlacementSimulator cluster(new_cluster(3, 1, orders(3)), kSpeed);
    cluster.cluster_info().nodes.emplace_back(testing::node_in(4, 0)).cpu = 1;
    if (has_idle_node) {
      cluster.cluster_info().nodes.push_back(testing::node_in(5, 0));
    }
    lose(cluster, 1);
    settle(cluster, 200);
    EXPECT_EQ(replicas_on(cluster.cluster_info(), 4), has_idle_node ? 0U : 1U);
  }
}

TEST(Plan, ANodeReceivesTwoReplicasAtATime) {
  ClusterInfo cluster_info = new_cluster(3, 30, orders(3));
  cluster_info.nodes.push_back(testing::node_in(4, 0));
  cluster_info.nodes.front().draining = true;
  EXPECT_EQ(std::ranges::count(plan(cluster_info, {}).steps, StepKind::add_learner, &Step::kind),
            2);
}

TEST(Plan, AManualPlacementYieldsToALostOrDrainedNode) {
  for (const bool is_lost : {true, false}) {
    PlacementSimulator cluster(new_cluster(3, 1, orders(3)), kSpeed);
    cluster.cluster_info().nodes.push_back(testing::node_in(4, 0));
    cluster.cluster_info().shards.front().replicas_in_cooldown = true;
    cluster.cluster_info().nodes[1].draining = !is_lost;
    if (is_lost) {
      lose(cluster, 2);
    }
    settle(cluster, 50);
    EXPECT_EQ(replicas_on(cluster.cluster_info(), 2), 0U);
    EXPECT_EQ(replicas_on(cluster.cluster_info(), 4), 1U);
  }
}

TEST(Plan, WithoutThresholdsShardsAreNeitherSplitNorMerged) {
  for (const std::uint32_t threshold : {0U, 1'000'000U}) {
    for (const StepKind kind : {StepKind::split, StepKind::merge}) {
      ClusterInfo cluster_info = new_cluster(1, 8, orders(1));
      cluster_info.keyspaces.front().split_ops = threshold;
      cluster_info.keyspaces.front().split_bytes = threshold;
      for (ShardInfo& shard : cluster_info.shards) {
        shard.bytes = kind == StepKind::split ? std::uint64_t{1} << 40 : 0;
        shard.reads = shard.writes = static_cast<double>(shard.bytes);
        shard.split_at = "m";
      }
      const Plan next = plan(cluster_info, {.split = true, .merge = true});
      EXPECT_EQ(std::ranges::count(next.steps, kind, &Step::kind) == 0, threshold == 0);
    }
  }
}

TEST(Plan, AZoneWithTooFewNodesIsReportedAndItsReplicasGoElsewhere) {
  model::KeyspaceRecord keyspace = orders(3);
  keyspace.zone_replicas = {{"a", 2}, {"b", 1}};
  PlacementSimulator cluster(new_cluster(3, 4, keyspace, /*zones=*/3), kSpeed);
  settle(cluster, 50);
  for (const ShardInfo& shard : cluster.cluster_info().shards) {
    EXPECT_EQ(shard.replicas.size(), 3U);
  }
  EXPECT_EQ(std::ranges::count(placement_problems(cluster.cluster_info()),
                               "orders: zone a has 1 node for 2 replicas", &PlacementProblem::text),
            1);
}

TEST(Plan, AShardShrinksToOneReplicaThoughItsLearnerHasTheBestPlace) {
  ClusterInfo cluster_info = new_cluster(3, 9, orders(3));
  cluster_info.nodes.push_back(testing::node_in(4, 0));
  cluster_info.keyspaces.front().replicas = 1;
  for (ShardInfo& shard : cluster_info.shards) {
    shard.replicas.push_back({.node = model::NodeId(4), .voter = false});
  }
  for (std::size_t node = 0; node < 3; ++node) {
    cluster_info.nodes[node].draining = true;
  }
  PlacementSimulator cluster(std::move(cluster_info), kSpeed);
  settle(cluster, 500);
  for (const ShardInfo& shard : cluster.cluster_info().shards) {
    EXPECT_EQ(shard.replicas.size(), 1U);
  }
  EXPECT_EQ(cluster.violation(), "");
}

TEST(Plan, ALostNodeIsReReplicated) {
  PlacementSimulator cluster(new_cluster(5, 90, orders(3)), kSpeed);
  lose(cluster, 2);
  settle(cluster, 500);
  EXPECT_EQ(replicas_on(cluster.cluster_info(), 2), 0U);
  EXPECT_EQ(overview(cluster.cluster_info()).under_replicated, 0U);
  EXPECT_EQ(cluster.violation(), "");
}

// The node may be declared dead much later. There is no need to wait: the replica never voted.
TEST(Plan, AReplicaPlannedForADeadNodeIsCreatedElsewhere) {
  PlacementSimulator cluster(new_cluster(6, 60, orders(3)), kSpeed);
  lose(cluster, 1);
  testing::turn(cluster);
  const auto waits_for = [&cluster](std::uint32_t node) {
    return std::ranges::count_if(cluster.cluster_info().shards, [node](const ShardInfo& shard) {
      return !shard.leader.is_none() &&
             std::ranges::any_of(shard.replicas, [node](const ReplicaInfo& replica) {
               return replica.node == model::NodeId(node) && !replica.caught_up;
             });
    });
  };
  ASSERT_GT(waits_for(2), 0);
  cluster.set_alive(model::NodeId(2), false);
  cluster.cluster_info().nodes[1].away = true;
  for (int turns = 0; turns < 60; ++turns) {
    testing::turn(cluster);
  }
  EXPECT_EQ(waits_for(2), 0);
  for (const ShardInfo& shard : cluster.cluster_info().shards) {
    EXPECT_TRUE(shard.leader.is_none() || shard.replicas.size() == 3) << shard.id.value();
  }
  EXPECT_EQ(cluster.violation(), "");
}

TEST(Plan, WhereNoNodeIsFreeTheDeadReplicaStays) {
  PlacementSimulator cluster(new_cluster(3, 30, orders(3)), kSpeed);
  lose(cluster, 2);
  settle(cluster, 50);
  EXPECT_EQ(replicas_on(cluster.cluster_info(), 2), 30U);
  EXPECT_EQ(cluster.counts().replica_copies, 0U);
  EXPECT_EQ(placement_problems(cluster.cluster_info()).size(), 1U);
}

// With ten leaders on three nodes, one node has more than the others, and fluctuating load makes a
// different node look overloaded each time.
TEST(Plan, LeadersRestThoughLoadsComeAndGo) {
  PlacementSimulator cluster(new_cluster(5, 10, orders(3)), kSpeed);
  lose(cluster, 4);
  lose(cluster, 5);
  settle(cluster, 200);
  const std::uint64_t before = cluster.counts().transfers;
  base::Prng prng(1);
  for (int turns = 0; turns < 100; ++turns) {
    for (ShardInfo& shard : cluster.cluster_info().shards) {
      shard.reads = 90 + 20 * prng.unit();
      shard.writes = 90 + 20 * prng.unit();
    }
    testing::turn(cluster);
  }
  EXPECT_EQ(cluster.counts().transfers, before);
}

// It would resign immediately.
TEST(Plan, WhoIsNotFitToLeadIsNotAskedTo) {
  PlacementSimulator cluster(new_cluster(3, 30, orders(3)), kSpeed);
  for (ShardInfo& shard : cluster.cluster_info().shards) {
    for (ReplicaInfo& replica : shard.replicas) {
      replica.fit = replica.node != model::NodeId(2);
    }
    shard.leader = model::NodeId(1);
  }
  cluster.cluster_info().nodes[0].draining = true;
  settle(cluster, 50);
  const auto led_by = [&cluster](std::uint32_t node) {
    return std::ranges::count(cluster.cluster_info().shards, model::NodeId(node),
                              &ShardInfo::leader);
  };
  EXPECT_EQ(led_by(3), 30);
  cluster.cluster_info().nodes[0].draining = false;
  settle(cluster, 50);
  EXPECT_GT(led_by(1), 10);
  EXPECT_EQ(led_by(2), 0);
}

TEST(Plan, ADrainedNodeIsEmptiedLeadersFirst) {
  PlacementSimulator cluster(new_cluster(4, 60, orders(3)), kSpeed);
  cluster.cluster_info().nodes[0].draining = true;
  for (int turns = 0; turns < 3; ++turns) {
    testing::turn(cluster);
  }
  EXPECT_EQ(std::ranges::count(cluster.cluster_info().shards, model::NodeId(1), &ShardInfo::leader),
            0);
  settle(cluster, 500);
  EXPECT_EQ(replicas_on(cluster.cluster_info(), 1), 0U);
  EXPECT_EQ(cluster.violation(), "");
}

TEST(Plan, WhatAnOperatorMovesIsMovedSafelyAndStays) {
  PlacementSimulator cluster(new_cluster(4, 12, orders(3)), kSpeed);
  ShardInfo& shard = cluster.cluster_info().shards[0];
  const model::NodeId from = shard.leader;  // the hardest case: it must transfer first
  model::NodeId to;
  for (const NodeInfo& node : cluster.cluster_info().nodes) {
    if (std::ranges::find(shard.replicas, node.id, &ReplicaInfo::node) == shard.replicas.end()) {
      to = node.id;
    }
  }
  shard.ordered = {.from = from, .to = to};
  shard.replicas_in_cooldown = true;
  settle(cluster, 50);
  const auto holds = [&shard](model::NodeId node) {
    return std::ranges::find(shard.replicas, node, &ReplicaInfo::node) != shard.replicas.end();
  };
  EXPECT_TRUE(holds(to));
  EXPECT_FALSE(holds(from));
  EXPECT_EQ(shard.replicas.size(), 3U);
  EXPECT_EQ(cluster.violation(), "");
}

TEST(Plan, OfManyShardsOnOneHostTheFirstAreNamed) {
  ClusterInfo cluster_info = new_cluster(3, 30, orders(3));
  cluster_info.nodes[0].labels["host"] = cluster_info.nodes[1].labels["host"] = "m1";
  const std::vector<PlacementProblem> all = placement_problems(cluster_info);
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(
      all.back().text,
      "orders: shards 2, 3, 4, 5, 6, 7, 8, 9 and 22 more have two replicas with the same host");
}

TEST(Plan, VotersAreChangingOnlyIfTheShardCannotKeepTheirNumber) {
  const auto changing_counts = [](model::ReplicationKind kind, std::uint8_t replicas) {
    ClusterInfo cluster_info;
    cluster_info.keyspaces.push_back(orders(replicas));
    cluster_info.keyspaces.front().replication.kind = kind;
    ShardInfo shard;
    shard.keyspace = testing::kOrders;
    shard.replicas.push_back({.node = model::NodeId(9), .voter = false});
    std::string counts;
    for (std::uint32_t voters = 1; voters <= 6; ++voters) {
      shard.replicas.push_back({.node = model::NodeId(voters)});
      counts += is_changing_voters(shard, cluster_info) ? std::to_string(voters) : "";
    }
    return counts;
  };
  EXPECT_EQ(changing_counts(model::ReplicationKind::consensus, 3), "2456");
  EXPECT_EQ(changing_counts(model::ReplicationKind::consensus, 5), "246");
  EXPECT_EQ(changing_counts(model::ReplicationKind::primary_backup, 2), "3456");
  EXPECT_EQ(changing_counts(model::ReplicationKind::chain, 4), "56");
}

TEST(Plan, APlannerThatRemovesFirstIsCaught) {
  PlacementSimulator cluster(new_cluster(5, 30, orders(3)), kSpeed);
  lose(cluster, 2);
  const base::PlantBug bug(base::PlantedBug::placement_remove_first);
  for (int turns = 0; turns < 5; ++turns) {
    cluster.carry_out(plan(cluster.cluster_info(), {}).steps);
    cluster.advance(1);
  }
  EXPECT_NE(cluster.violation().find("of 2 voters are alive"), std::string::npos)
      << cluster.violation();
}

void remove_node(ClusterInfo& cluster_info, std::uint32_t node) {
  std::erase_if(cluster_info.nodes,
                [node](const NodeInfo& each) { return each.id.value() == node; });
}

// One shard on nodes 1 to 5, led by node 1, in a cluster of `nodes` nodes.
ClusterInfo five_replicas_among(std::uint32_t nodes) {
  ClusterInfo cluster_info = new_cluster(5, 1, orders(5));
  cluster_info.shards[0].leader = model::NodeId(1);
  for (std::uint32_t id = 6; id <= nodes; ++id) {
    cluster_info.nodes.push_back(testing::node_in(id, 0));
  }
  return cluster_info;
}

TEST(Plan, AChosenLearnerStaysUntilAVoterIsFitToFollowTheLeader) {
  const auto picture = parse_cluster_info(R"(node 1 host=1 zone=a
node 2 host=1 zone=b
node 3 host=3 zone=a
node 4 host=4 zone=c
keyspace 65536 orders @db=17 @replicas=3 @spread=zone
shard 2 65536 1* 2! 3! @bytes=67108864
)");
  PlacementSimulator cluster(picture.value(), kSpeed);
  settle(cluster, 20);
  for (ReplicaInfo& replica : cluster.cluster_info().shards[0].replicas) {
    replica.fit = true;
  }
  settle(cluster, 20);
  EXPECT_EQ(replicas_on(cluster.cluster_info(), 1), 0U);
  EXPECT_EQ(cluster.counts().replica_copies, 1U);
}

// Shards 2 and 3 could each take the other's learner for a surplus on its node.
TEST(Plan, ALearnerThatIsBeingDroppedCausesNoMove) {
  const auto picture = parse_cluster_info(R"(node 1 host=0 zone=b @capacity=2
node 2 host=4 zone=c
node 3 host=3 zone=a
node 4 host=7 zone=b @capacity=2
node 5 host=7 zone=c
node 6 host=2 zone=a @capacity=2
keyspace 65536 orders @db=17 @replicas=3 @spread=zone
shard 2 65536 3 5* 1 6+ @bytes=67108864 @reads=3 @writes=980
shard 3 65536 1* 6 2 @bytes=67108864 @reads=361 @writes=4
shard 4 65536 4* 2 6 @reads=100 @writes=305
shard 5 65536 6 1* 5 @reads=3 @writes=112
shard 6 65536 5 1* 6 @reads=312 @writes=31
shard 7 65536 2* 4 6 @reads=220 @writes=652
shard 8 65536 3* 2 4 @reads=12 @writes=261
shard 9 65536 6* 5 1 @reads=2 @writes=3
shard 10 65536 1 6* 5 @reads=364 @writes=60
shard 11 65536 4* 3 2 @reads=97 @writes=1
balancing
)");
  PlacementSimulator cluster(picture.value(), kSpeed);
  settle(cluster, 20);
}

TEST(Plan, ATransferThatKeepsFailingMovesNoOtherLeader) {
  const auto picture = parse_cluster_info(R"(node 1
node 2
node 3
keyspace 65536 orders @db=17 @replicas=3
shard 2 65536 1* 2 3 @pinned-leader=2
shard 3 65536 1 2* 3
shard 4 65536 1* 2 3
shard 5 65536 1* 2 3
shard 6 65536 1 2* 3
shard 7 65536 1 2* 3
shard 8 65536 1 2 3*
shard 9 65536 1 2 3*
shard 10 65536 1 2 3*
)");
  PlacementSimulator cluster(picture.value(), kSpeed);
  std::size_t failed = 0;
  for (int round = 0; round < 20; ++round) {
    cluster.cluster_info().shards[0].changing = round % 2 == 1;
    std::vector<Step> steps = plan(cluster.cluster_info(), {}).steps;
    failed += std::erase_if(steps, [](const Step& step) { return step.shard.value() == 2; });
    cluster.carry_out(steps);
  }
  EXPECT_EQ(failed, 10U);
  EXPECT_EQ(cluster.counts().transfers, 0U);
}

TEST(Plan, ReplacesTwoRemovedVoters) {
  ClusterInfo cluster_info = five_replicas_among(7);
  remove_node(cluster_info, 4);
  remove_node(cluster_info, 5);
  PlacementSimulator cluster(cluster_info, kSpeed);
  settle(cluster, 50);
  for (const std::uint32_t node : {1U, 2U, 3U, 6U, 7U}) {
    EXPECT_EQ(replicas_on(cluster.cluster_info(), node), 1U) << node;
  }
  EXPECT_EQ(cluster.cluster_info().shards[0].replicas.size(), 5U);
}

TEST(Plan, DropsRemovedVotersThatNoMemberCanReplace) {
  ClusterInfo cluster_info = five_replicas_among(5);
  remove_node(cluster_info, 4);
  remove_node(cluster_info, 5);
  PlacementSimulator cluster(cluster_info, kSpeed);
  settle(cluster, 50);
  EXPECT_EQ(cluster.cluster_info().shards[0].replicas.size(), 3U);
  EXPECT_EQ(cluster.violation(), "");
}

TEST(Plan, DropsARemovedLearner) {
  ClusterInfo cluster_info = five_replicas_among(5);
  cluster_info.balancing = true;
  cluster_info.shards[0].replicas.push_back(
      {.node = model::NodeId(6), .voter = false, .caught_up = false});
  const Plan next = plan(cluster_info, {});
  ASSERT_EQ(next.steps.size(), 1U);
  EXPECT_EQ(next.steps[0].kind, StepKind::remove_learner);
  EXPECT_EQ(next.steps[0].node, model::NodeId(6));
}

// Two shards on four nodes that differ in one replica; an operator wants them merged.
ClusterInfo neighbours_apart() {
  ClusterInfo cluster_info = new_cluster(4, 2, orders(3, {"zone"}), 3);
  const auto put = [](ShardInfo& shard, std::initializer_list<std::uint32_t> nodes) {
    shard.replicas.clear();
    for (const std::uint32_t node : nodes) {
      shard.replicas.push_back({.node = model::NodeId(node)});
    }
    shard.leader = model::NodeId(2);
  };
  put(cluster_info.shards[0], {1, 2, 3});
  put(cluster_info.shards[1], {2, 3, 4});
  cluster_info.shards[1].joins = true;
  return cluster_info;
}

void expect_merged_without_a_failed_attempt(const ClusterInfo& cluster_info) {
  PlacementSimulator cluster(cluster_info, kSpeed);
  for (int turn = 0; turn < 50 && cluster.cluster_info().shards.size() == 2; ++turn) {
    const Plan next = plan(cluster.cluster_info(), {.merge = true});
    cluster.carry_out(next.steps);
    cluster.advance(1);
    const bool froze =
        std::ranges::find(next.steps, StepKind::merge, &Step::kind) != next.steps.end();
    ASSERT_EQ(froze, cluster.cluster_info().shards.size() == 1) << "turn " << turn;
  }
  EXPECT_EQ(cluster.cluster_info().shards.size(), 1U);
}

TEST(Plan, AnOrderedMergeOverridesAnEarlierMove) {
  ClusterInfo cluster_info = neighbours_apart();
  cluster_info.shards[1].replicas_in_cooldown = true;
  expect_merged_without_a_failed_attempt(cluster_info);
}

TEST(Plan, AnOrderedMergeFollowsALeftShardThatWasMovedAgainstTheSpread) {
  ClusterInfo cluster_info = neighbours_apart();
  cluster_info.shards[0].replicas[2].node = model::NodeId(4);  // in the zone of node 1
  cluster_info.shards[0].replicas_in_cooldown = true;
  expect_merged_without_a_failed_attempt(cluster_info);
}

}  // namespace
}  // namespace ostraka::placement
