#include "base/plant_bug.h"
#include "placement/cluster_test.h"

#include <algorithm>
#include <initializer_list>

namespace ostraka::placement {
namespace {

using testing::new_cluster;
using testing::orders;
using testing::settle;

constexpr double kSpeed = 32e6;  // two turns a shard

std::size_t copies_on(const Picture& picture, std::uint32_t node) {
  return static_cast<std::size_t>(
      std::ranges::count_if(picture.shards, [node](const ShardPicture& shard) {
        return std::ranges::find(shard.replicas, model::NodeId(node), &ReplicaPicture::node) !=
               shard.replicas.end();
      }));
}

void lose(Rehearsal& cluster, std::uint32_t node) {
  cluster.set_alive(model::NodeId(node), false);
  cluster.picture().nodes[node - 1].given_up = true;
}

TEST(Plan, LeavesANewClusterAlone) {
  for (const std::uint32_t nodes : {1U, 2U, 3U, 5U, 9U}) {
    for (const std::uint8_t replicas : std::initializer_list<std::uint8_t>{1, 3, 5}) {
      const Picture picture = new_cluster(nodes, 90, orders(replicas));
      for (const Step& step : plan(picture, {}).steps) {
        ADD_FAILURE() << nodes << " nodes: " << to_text(step);
      }
    }
  }
}

TEST(Plan, ANodeThatJoinsTakesItsShare) {
  Rehearsal cluster(new_cluster(3, 90, orders(3)), kSpeed);
  cluster.picture().nodes.push_back(testing::node_in(4, 0));
  settle(cluster, 500);
  const Overview now = overview(cluster.picture());
  EXPECT_LE(now.evenness.copies, 0.1);
  EXPECT_LE(now.evenness.leaders, 0.1);
  EXPECT_LE(now.evenness.load, 0.1);
  EXPECT_EQ(cluster.harm(), "");
  // 270 copies over four nodes: none was moved in vain.
  EXPECT_LE(cluster.counts().copies, 68U);
}

TEST(Plan, AShardShrinksToOneReplicaThoughItsLearnerHasTheBestPlace) {
  Picture picture = new_cluster(3, 9, orders(3));
  picture.nodes.push_back(testing::node_in(4, 0));
  picture.keyspaces.front().replicas = 1;
  for (ShardPicture& shard : picture.shards) {
    shard.replicas.push_back({.node = model::NodeId(4), .voter = false});
  }
  for (std::size_t node = 0; node < 3; ++node) {
    picture.nodes[node].draining = true;
  }
  Rehearsal cluster(std::move(picture), kSpeed);
  settle(cluster, 500);
  for (const ShardPicture& shard : cluster.picture().shards) {
    EXPECT_EQ(shard.replicas.size(), 1U);
  }
  EXPECT_EQ(cluster.harm(), "");
}

TEST(Plan, ALostNodeIsMadeGood) {
  Rehearsal cluster(new_cluster(5, 90, orders(3)), kSpeed);
  lose(cluster, 2);
  settle(cluster, 500);
  EXPECT_EQ(copies_on(cluster.picture(), 2), 0U);
  EXPECT_EQ(overview(cluster.picture()).under_replicated, 0U);
  EXPECT_EQ(cluster.harm(), "");
}

// Its node may be given up much later: nobody needs to wait for that, since the copy never voted.
TEST(Plan, ACopyThatADeadNodeWasToGetIsMadeElsewhere) {
  Rehearsal cluster(new_cluster(6, 60, orders(3)), kSpeed);
  lose(cluster, 1);
  testing::turn(cluster);
  const auto waits_for = [&cluster](std::uint32_t node) {
    return std::ranges::count_if(cluster.picture().shards, [node](const ShardPicture& shard) {
      return !shard.leader.is_none() &&
             std::ranges::any_of(shard.replicas, [node](const ReplicaPicture& replica) {
               return replica.node == model::NodeId(node) && !replica.caught_up;
             });
    });
  };
  ASSERT_GT(waits_for(2), 0);
  cluster.set_alive(model::NodeId(2), false);
  cluster.picture().nodes[1].away = true;
  for (int turns = 0; turns < 60; ++turns) {
    testing::turn(cluster);
  }
  EXPECT_EQ(waits_for(2), 0);
  for (const ShardPicture& shard : cluster.picture().shards) {
    EXPECT_TRUE(shard.leader.is_none() || shard.replicas.size() == 3) << shard.id.value();
  }
  EXPECT_EQ(cluster.harm(), "");
}

TEST(Plan, WhereNoNodeIsFreeTheDeadCopyStays) {
  Rehearsal cluster(new_cluster(3, 30, orders(3)), kSpeed);
  lose(cluster, 2);
  settle(cluster, 50);
  EXPECT_EQ(copies_on(cluster.picture(), 2), 30U);
  EXPECT_EQ(cluster.counts().copies, 0U);
  EXPECT_EQ(shortcomings(cluster.picture()).size(), 1U);
}

// Ten leaders on three nodes: one has more than the others, and loads that come and go make it seem
// now this one, now that.
TEST(Plan, LeadersRestThoughLoadsComeAndGo) {
  Rehearsal cluster(new_cluster(5, 10, orders(3)), kSpeed);
  lose(cluster, 4);
  lose(cluster, 5);
  settle(cluster, 200);
  const std::uint64_t before = cluster.counts().transfers;
  base::Prng prng(1);
  for (int turns = 0; turns < 100; ++turns) {
    for (ShardPicture& shard : cluster.picture().shards) {
      shard.reads = 90 + 20 * prng.unit();
      shard.writes = 90 + 20 * prng.unit();
    }
    testing::turn(cluster);
  }
  EXPECT_EQ(cluster.counts().transfers, before);
}

// It would give the leadership up again at once.
TEST(Plan, WhoIsNotFitToLeadIsNotAskedTo) {
  Rehearsal cluster(new_cluster(3, 30, orders(3)), kSpeed);
  for (ShardPicture& shard : cluster.picture().shards) {
    for (ReplicaPicture& replica : shard.replicas) {
      replica.fit = replica.node != model::NodeId(2);
    }
    shard.leader = model::NodeId(1);
  }
  cluster.picture().nodes[0].draining = true;
  settle(cluster, 50);
  const auto led_by = [&cluster](std::uint32_t node) {
    return std::ranges::count(cluster.picture().shards, model::NodeId(node), &ShardPicture::leader);
  };
  EXPECT_EQ(led_by(3), 30);
  cluster.picture().nodes[0].draining = false;
  settle(cluster, 50);
  EXPECT_GT(led_by(1), 10);
  EXPECT_EQ(led_by(2), 0);
}

TEST(Plan, ADrainedNodeIsEmptiedLeadersFirst) {
  Rehearsal cluster(new_cluster(4, 60, orders(3)), kSpeed);
  cluster.picture().nodes[0].draining = true;
  for (int turns = 0; turns < 3; ++turns) {
    testing::turn(cluster);
  }
  EXPECT_EQ(std::ranges::count(cluster.picture().shards, model::NodeId(1), &ShardPicture::leader),
            0);
  settle(cluster, 500);
  EXPECT_EQ(copies_on(cluster.picture(), 1), 0U);
  EXPECT_EQ(cluster.harm(), "");
}

TEST(Plan, WhatAnOperatorMovesIsMovedSafelyAndStays) {
  Rehearsal cluster(new_cluster(4, 12, orders(3)), kSpeed);
  ShardPicture& shard = cluster.picture().shards[0];
  const model::NodeId from = shard.leader;  // the hardest: it has to hand over first
  model::NodeId to;
  for (const NodePicture& node : cluster.picture().nodes) {
    if (std::ranges::find(shard.replicas, node.id, &ReplicaPicture::node) == shard.replicas.end()) {
      to = node.id;
    }
  }
  shard.ordered = {.from = from, .to = to};
  shard.copies_rest = true;
  settle(cluster, 50);
  const auto holds = [&shard](model::NodeId node) {
    return std::ranges::find(shard.replicas, node, &ReplicaPicture::node) != shard.replicas.end();
  };
  EXPECT_TRUE(holds(to));
  EXPECT_FALSE(holds(from));
  EXPECT_EQ(shard.replicas.size(), 3U);
  EXPECT_EQ(cluster.harm(), "");
}

TEST(Plan, OfManyShardsOnOneHostTheFirstAreNamed) {
  Picture picture = new_cluster(3, 30, orders(3));
  picture.nodes[0].labels["host"] = picture.nodes[1].labels["host"] = "m1";
  const std::vector<Shortcoming> all = shortcomings(picture);
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all.back().text,
            "orders: shards 2, 3, 4, 5, 6, 7, 8, 9 and 22 more have two copies with the same host");
}

TEST(Plan, APlannerThatRemovesFirstIsCaught) {
  Rehearsal cluster(new_cluster(5, 30, orders(3)), kSpeed);
  lose(cluster, 2);
  const base::PlantBug bug(base::PlantedBug::placement_remove_first);
  for (int turns = 0; turns < 5; ++turns) {
    cluster.carry_out(plan(cluster.picture(), {}).steps);
    cluster.advance(1);
  }
  EXPECT_NE(cluster.harm().find("of 2 voters are alive"), std::string::npos) << cluster.harm();
}

void remove_node(Picture& picture, std::uint32_t node) {
  std::erase_if(picture.nodes, [node](const NodePicture& each) { return each.id.value() == node; });
}

// One shard on nodes 1 to 5, led by node 1, in a cluster of so many.
Picture five_replicas_among(std::uint32_t nodes) {
  Picture picture = new_cluster(5, 1, orders(5));
  picture.shards[0].leader = model::NodeId(1);
  for (std::uint32_t id = 6; id <= nodes; ++id) {
    picture.nodes.push_back(testing::node_in(id, 0));
  }
  return picture;
}

TEST(Plan, ReplacesTwoRemovedVoters) {
  Picture picture = five_replicas_among(7);
  remove_node(picture, 4);
  remove_node(picture, 5);
  Rehearsal cluster(picture, kSpeed);
  settle(cluster, 50);
  for (const std::uint32_t node : {1U, 2U, 3U, 6U, 7U}) {
    EXPECT_EQ(copies_on(cluster.picture(), node), 1U) << node;
  }
  EXPECT_EQ(cluster.picture().shards[0].replicas.size(), 5U);
}

TEST(Plan, DropsRemovedVotersThatNoMemberCanReplace) {
  Picture picture = five_replicas_among(5);
  remove_node(picture, 4);
  remove_node(picture, 5);
  Rehearsal cluster(picture, kSpeed);
  settle(cluster, 50);
  EXPECT_EQ(cluster.picture().shards[0].replicas.size(), 3U);
  EXPECT_EQ(cluster.harm(), "");
}

TEST(Plan, DropsARemovedLearner) {
  Picture picture = five_replicas_among(5);
  picture.balancing = true;
  picture.shards[0].replicas.push_back(
      {.node = model::NodeId(6), .voter = false, .caught_up = false});
  const Plan next = plan(picture, {});
  ASSERT_EQ(next.steps.size(), 1U);
  EXPECT_EQ(next.steps[0].kind, StepKind::remove_learner);
  EXPECT_EQ(next.steps[0].node, model::NodeId(6));
}

// Two shards on four nodes that differ in one replica; an operator wants them merged.
Picture neighbours_apart() {
  Picture picture = new_cluster(4, 2, orders(3, {"zone"}), 3);
  const auto put = [](ShardPicture& shard, std::initializer_list<std::uint32_t> nodes) {
    shard.replicas.clear();
    for (const std::uint32_t node : nodes) {
      shard.replicas.push_back({.node = model::NodeId(node)});
    }
    shard.leader = model::NodeId(2);
  };
  put(picture.shards[0], {1, 2, 3});
  put(picture.shards[1], {2, 3, 4});
  picture.shards[1].joins = true;
  return picture;
}

void expect_merged_without_a_failed_attempt(const Picture& picture) {
  Rehearsal cluster(picture, kSpeed);
  for (int turn = 0; turn < 50 && cluster.picture().shards.size() == 2; ++turn) {
    const Plan next = plan(cluster.picture(), {.merge = true});
    cluster.carry_out(next.steps);
    cluster.advance(1);
    const bool froze =
        std::ranges::find(next.steps, StepKind::merge, &Step::kind) != next.steps.end();
    ASSERT_EQ(froze, cluster.picture().shards.size() == 1) << "turn " << turn;
  }
  EXPECT_EQ(cluster.picture().shards.size(), 1U);
}

TEST(Plan, AnOrderedMergeOverridesAnEarlierMove) {
  Picture picture = neighbours_apart();
  picture.shards[1].copies_rest = true;
  expect_merged_without_a_failed_attempt(picture);
}

TEST(Plan, AnOrderedMergeFollowsALeftShardThatWasMovedAgainstTheSpread) {
  Picture picture = neighbours_apart();
  picture.shards[0].replicas[2].node = model::NodeId(4);  // in the zone of node 1
  picture.shards[0].copies_rest = true;
  expect_merged_without_a_failed_attempt(picture);
}

}  // namespace
}  // namespace ostraka::placement
