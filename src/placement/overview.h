// The cluster at a glance, for people: how even it is, what is being made good, what cannot be had.
//
// Threads: pure functions.
#pragma once

#include "model/ids.h"
#include "placement/cluster_info.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::placement {

// The largest distance of a node from its due, as a part of it: 0.08 = 8 %.
struct Imbalance {
  double replicas = 0;
  double leaders = 0;
  double load = 0;
};

struct Overview {
  std::uint64_t shards = 0;
  std::uint64_t without_leader = 0;
  std::uint64_t under_replicated = 0;  // fewer living voters than the keyspace wants
  std::uint64_t copying = 0;           // copies under way
  Imbalance imbalance;                 // over the nodes that are neither draining nor given up
};

[[nodiscard]] Overview overview(const ClusterInfo& cluster_info);

enum class Shortage : std::uint8_t {
  nodes,   // fewer than the keyspace wants replicas
  spread,  // two replicas of each shard share the value of a label
  room,    // shards need copies, and the nodes that could have them are too full
  shared,  // two replicas of these shards share the value of a label now, avoidable or not
};

struct PlacementProblem {
  Shortage shortage = Shortage::nodes;
  model::KeyspaceId keyspace;
  std::string text;  // "orders: 3 replicas are wanted, there are 2 nodes for them"
  friend bool operator==(const PlacementProblem&, const PlacementProblem&) = default;
};

// What people call a node; an empty one says "node 4".
using NodeNames = std::function<std::string(model::NodeId)>;

// What cannot be had with the present nodes, whatever is moved, and which shards are not spread.
[[nodiscard]] std::vector<PlacementProblem> placement_problems(const ClusterInfo& cluster_info,
                                                               const NodeNames& names = {});

// Whether nodes that stay, and do not vote in a shard, can take `copies` more of it.
struct SpareCapacity {
  bool is_there = false;
  std::vector<model::NodeId> too_full;  // when it is not: those that lack nothing but disk
};

[[nodiscard]] SpareCapacity spare_capacity_for(const ShardInfo& shard, std::size_t replicas,
                                               const ClusterInfo& cluster_info);

// "the disk of n4 is too full (over 85 % with another copy)". Requires a node.
[[nodiscard]] std::string too_full_text(const std::vector<model::NodeId>& nodes,
                                        const NodeNames& names);

}  // namespace ostraka::placement
