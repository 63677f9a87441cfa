// Test fixtures for the planner: sample clusters, and a controller loop that drives them.
#pragma once

#include "base/prng.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/placement/overview.h"
#include "cluster/placement/placement.h"
#include "cluster/placement/placement_simulator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::placement::testing {

inline constexpr model::KeyspaceId kOrders{0x10000};

inline NodeInfo node_in(std::uint32_t id, std::uint32_t zones) {
  NodeInfo node{.id = model::NodeId(id)};
  if (zones > 0) {
    node.labels["zone"] = std::string(1, static_cast<char>('a' + id % zones));
  }
  return node;
}

inline model::KeyspaceRecord orders(std::uint8_t replicas, std::vector<std::string> spread = {}) {
  return {.id = kOrders,
          .name = "orders",
          .database = 17,
          .replicas = replicas,
          .spread = std::move(spread)};
}

// Nodes 1 to `nodes`, and shards placed by place(), each with 100 reads and writes per second.
inline ClusterInfo new_cluster(std::uint32_t nodes, std::size_t shards,
                               const model::KeyspaceRecord& keyspace, std::uint32_t zones = 0) {
  ClusterInfo cluster_info;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    cluster_info.nodes.push_back(node_in(id, zones));
  }
  cluster_info.keyspaces.push_back(keyspace);
  const auto initial_members = place(cluster_info, keyspace, shards);
  for (std::size_t i = 0; i < shards; ++i) {
    ShardInfo shard;
    shard.id = model::ShardId(i + 2);
    shard.keyspace = keyspace.id;
    shard.configuration = model::LogIndex(1);
    shard.leader = initial_members[i].front();
    shard.bytes = 64U << 20;
    shard.reads = 100;
    shard.writes = 100;
    for (const model::NodeId node : initial_members[i]) {
      shard.replicas.push_back({.node = node});
    }
    cluster_info.shards.push_back(std::move(shard));
  }
  return cluster_info;
}

// One controller round: plans, checks that every step is safe, executes, and waits a second.
inline std::size_t turn(PlacementSimulator& cluster, const Limits& limits = {}) {
  const Plan next = plan(cluster.cluster_info(), limits);
  for (const Step& step : next.steps) {
    const auto shard = std::ranges::find(cluster.cluster_info().shards, step.shard, &ShardInfo::id);
    EXPECT_EQ(rejection_reason(step, cluster.cluster_info(), *shard), "") << to_text(step);
  }
  cluster.cluster_info().balancing = next.balancing;
  cluster.carry_out(next.steps);
  cluster.advance(1);
  return next.steps.size();
}

// Runs rounds until the plan is empty, and returns their number. Fails after `turns_max`.
inline std::size_t settle(PlacementSimulator& cluster, std::size_t turns_max,
                          const Limits& limits = {}) {
  for (std::size_t turns = 0; turns < turns_max; ++turns) {
    const bool waits = cluster.copies_under_way() > 0;
    if (turn(cluster, limits) == 0 && !waits) {
      return turns;
    }
  }
  ADD_FAILURE() << "no rest after " << turns_max << " turns";
  return turns_max;
}

}  // namespace ostraka::placement::testing
