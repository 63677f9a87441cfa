// Property tests of the planner, on many small seeded clusters with random node events.
#include "cluster/placement/cluster_test.h"

#include <algorithm>
#include <cmath>

namespace ostraka::placement {
namespace {

constexpr std::uint64_t kSeeds = 6;
constexpr double kSpeed = 64e6;  // two rounds per shard

// Some shards are a hundred times as busy as others.
void make_busy(ClusterInfo& cluster_info, base::Prng& prng) {
  for (ShardInfo& shard : cluster_info.shards) {
    shard.reads = std::pow(10, 3 * prng.unit());
    shard.writes = std::pow(10, 3 * prng.unit());
  }
}

ClusterInfo random_cluster(base::Prng& prng) {
  const auto nodes = static_cast<std::uint32_t>(prng.between(3, 12));
  const auto zones = static_cast<std::uint32_t>(prng.below(5));
  const auto replicas = static_cast<std::uint8_t>(1 + 2 * prng.below(3));
  ClusterInfo cluster_info =
      testing::new_cluster(nodes, 10 + prng.below(50), testing::orders(replicas, {"zone"}), zones);
  for (NodeInfo& node : cluster_info.nodes) {
    node.capacity = prng.chance(1, 4) ? 2 : 1;
  }
  make_busy(cluster_info, prng);
  return cluster_info;
}

// Orders a random, possibly senseless move, and sets cooldowns for manual changes.
void order(PlacementSimulator& cluster, base::Prng& prng) {
  ClusterInfo& cluster_info = cluster.cluster_info();
  ShardInfo& shard = cluster_info.shards[prng.below(cluster_info.shards.size())];
  shard.ordered = {.from = shard.replicas[prng.below(shard.replicas.size())].node,
                   .to = cluster_info.nodes[prng.below(cluster_info.nodes.size())].id};
  shard.replicas_in_cooldown = prng.chance(1, 2);
  shard.leader_in_cooldown = prng.chance(1, 2);
}

// Fails, restarts, drains, undrains or adds a node, or changes the replication factor.
void disturb(PlacementSimulator& cluster, base::Prng& prng) {
  ClusterInfo& cluster_info = cluster.cluster_info();
  NodeInfo& node = cluster_info.nodes[prng.below(cluster_info.nodes.size())];
  switch (prng.below(8)) {
    case 0:
    case 1:
      node.declared_dead = node.alive;
      cluster.set_alive(node.id, !node.alive);
      break;
    case 2:
      cluster.set_alive(node.id, false);
      break;
    case 3:
      node.draining = !node.draining;
      break;
    case 4:
      cluster_info.nodes.push_back(
          testing::node_in(static_cast<std::uint32_t>(cluster_info.nodes.size() + 1), 3));
      break;
    case 5:
    case 6:
      order(cluster, prng);
      break;
    default:
      cluster_info.keyspaces[0].replicas = static_cast<std::uint8_t>(1 + 2 * prng.below(3));
  }
}

void mend(PlacementSimulator& cluster) {
  for (std::size_t i = 0; i < cluster.cluster_info().nodes.size(); ++i) {
    cluster.cluster_info().nodes[i].declared_dead = false;
    cluster.cluster_info().nodes[i].draining = false;
    cluster.set_alive(cluster.cluster_info().nodes[i].id, true);
  }
  for (ShardInfo& shard : cluster.cluster_info().shards) {
    shard.ordered.reset();
    shard.replicas_in_cooldown = false;
    shard.leader_in_cooldown = false;
  }
}

TEST(Planning, NeverHarmsAndComesToRest) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::Prng prng(seed);
    PlacementSimulator cluster(random_cluster(prng), kSpeed);
    for (int event = 0; event < 8; ++event) {
      disturb(cluster, prng);
      for (std::uint64_t turns = prng.below(20); turns > 0; --turns) {
        testing::turn(cluster);
      }
    }
    mend(cluster);
    testing::settle(cluster, 1'000);
    EXPECT_EQ(cluster.violation(), "");
    EXPECT_EQ(cluster.counts().refused, 0U);
    const std::size_t wanted = std::min<std::size_t>(cluster.cluster_info().keyspaces[0].replicas,
                                                     cluster.cluster_info().nodes.size());
    for (const ShardInfo& shard : cluster.cluster_info().shards) {
      EXPECT_EQ(shard.replicas.size(), wanted - (wanted % 2 == 0 ? 1 : 0));
    }
  }
}

TEST(Planning, LeavesABalancedClusterAloneWhateverItsLoadsDo) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::Prng prng(seed);
    PlacementSimulator cluster(random_cluster(prng), kSpeed);
    testing::settle(cluster, 1'000);
    for (int turns = 0; turns < 20; ++turns) {
      ClusterInfo noisy = cluster.cluster_info();
      for (ShardInfo& shard : noisy.shards) {
        shard.reads *= 0.95 + 0.1 * prng.unit();
        shard.writes *= 0.95 + 0.1 * prng.unit();
      }
      for (const Step& step : plan(noisy, {}).steps) {
        ADD_FAILURE() << to_text(step);
      }
    }
  }
}

TEST(Planning, ALeadershipTooManyIsNotHandedRound) {
  base::Prng prng(1);
  PlacementSimulator cluster(testing::new_cluster(3, 10, testing::orders(3)), kSpeed);
  for (int turns = 0; turns < 100; ++turns) {
    for (ShardInfo& shard : cluster.cluster_info().shards) {
      shard.reads = 950 + 100 * prng.unit();
    }
    cluster.cluster_info().balancing = true;
    testing::turn(cluster);
  }
  EXPECT_EQ(cluster.counts().transfers, 0U);
}

// A new node gets its share, and hardly any replica moves between the other nodes.
TEST(Planning, MovesLittleMoreThanItMust) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::Prng prng(seed);
    const auto nodes = static_cast<std::uint32_t>(prng.between(3, 8));
    PlacementSimulator cluster(testing::new_cluster(nodes, 100, testing::orders(3)), kSpeed);
    cluster.cluster_info().nodes.push_back(testing::node_in(nodes + 1, 0));
    testing::settle(cluster, 1'000);
    EXPECT_LE(cluster.counts().replica_copies, 300 / (nodes + 1) + 1);
    EXPECT_LE(overview(cluster.cluster_info()).imbalance.replicas, 0.1);
    EXPECT_LE(overview(cluster.cluster_info()).imbalance.leaders, 0.1);
  }
}

TEST(Planning, ALostNodeIsReReplicatedSoonerInALargerCluster) {
  const auto turns_with = [](std::uint32_t nodes) {
    constexpr std::uint32_t kShardsOfEach = 100;
    PlacementSimulator cluster(
        testing::new_cluster(nodes, std::size_t{kShardsOfEach} * nodes, testing::orders(3)),
        kSpeed);
    cluster.cluster_info().nodes.front().declared_dead = true;
    cluster.set_alive(cluster.cluster_info().nodes.front().id, false);
    int turns = 0;
    for (; turns < 1'000 && overview(cluster.cluster_info()).under_replicated > 0; ++turns) {
      testing::turn(cluster);
    }
    return turns;
  };
  EXPECT_LT(3 * turns_with(21), turns_with(5));
}

TEST(Planning, AnOldPlanDoesNoHarm) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::Prng prng(seed);
    PlacementSimulator cluster(random_cluster(prng), kSpeed);
    std::vector<Step> old;
    for (int turns = 0; turns < 60; ++turns) {
      if (turns % 10 == 0) {
        disturb(cluster, prng);
      }
      std::vector<Step> steps = plan(cluster.cluster_info(), {}).steps;
      cluster.carry_out(steps);
      cluster.carry_out(steps);
      cluster.advance(1);
      cluster.carry_out(old);
      if (turns % 7 == 0) {
        old = std::move(steps);
      }
    }
    mend(cluster);
    testing::settle(cluster, 1'000);
    EXPECT_EQ(cluster.violation(), "");
  }
}

}  // namespace
}  // namespace ostraka::placement
