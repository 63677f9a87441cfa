// Pictures for the planner's tests, and a controller that drives it.
#pragma once

#include "base/prng.h"
#include "placement/overview.h"
#include "placement/picture.h"
#include "placement/placement.h"
#include "placement/plan_simulation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::placement::testing {

inline constexpr model::KeyspaceId kOrders{0x10000};

inline NodePicture node_in(std::uint32_t id, std::uint32_t zones) {
  NodePicture node{.id = model::NodeId(id)};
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

// Nodes 1 to `nodes`, and shards that place() put there, each with 100 reads and writes a second.
inline Picture new_cluster(std::uint32_t nodes, std::size_t shards,
                           const model::KeyspaceRecord& keyspace, std::uint32_t zones = 0) {
  Picture picture;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    picture.nodes.push_back(node_in(id, zones));
  }
  picture.keyspaces.push_back(keyspace);
  const auto founders = place(picture, keyspace, shards);
  for (std::size_t i = 0; i < shards; ++i) {
    ShardPicture shard;
    shard.id = model::ShardId(i + 2);
    shard.keyspace = keyspace.id;
    shard.configuration = model::LogIndex(1);
    shard.leader = founders[i].front();
    shard.bytes = 64U << 20;
    shard.reads = 100;
    shard.writes = 100;
    for (const model::NodeId node : founders[i]) {
      shard.replicas.push_back({.node = node});
    }
    picture.shards.push_back(std::move(shard));
  }
  return picture;
}

// One turn of the controller: plans, checks that no step harms, carries out, waits a second.
inline std::size_t turn(Rehearsal& cluster, const Limits& limits = {}) {
  const Plan next = plan(cluster.picture(), limits);
  for (const Step& step : next.steps) {
    const auto shard = std::ranges::find(cluster.picture().shards, step.shard, &ShardPicture::id);
    EXPECT_EQ(objection_to(step, cluster.picture(), *shard), "") << to_text(step);
  }
  cluster.picture().balancing = next.balancing;
  cluster.carry_out(next.steps);
  cluster.advance(1);
  return next.steps.size();
}

// Turns until nothing is left to do; how many. A failure after `turns_max`.
inline std::size_t settle(Rehearsal& cluster, std::size_t turns_max, const Limits& limits = {}) {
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
