// A summary of the cluster for operators: its balance, re-replication in progress, and placement
// requirements that cannot be met.
//
// Threads: pure functions.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::placement {

// The largest deviation of a node from its fair share, as a fraction: 0.08 is 8 %.
struct Imbalance {
  double replicas = 0;
  double leaders = 0;
  double load = 0;
};

struct Overview {
  std::uint64_t shards = 0;
  std::uint64_t without_leader = 0;
  std::uint64_t under_replicated = 0;  // fewer live voters than the replication factor
  std::uint64_t copying = 0;           // replicas being copied
  Imbalance imbalance;                 // over the nodes that are neither draining nor declared dead
};

[[nodiscard]] Overview overview(const ClusterInfo& cluster_info);

struct ShardCondition {
  bool lacks_leader = false;
  bool is_under_replicated = false;
};
// For each shard of `cluster_info`.
[[nodiscard]] std::vector<std::pair<const ShardInfo*, ShardCondition>> conditions_of(
    const ClusterInfo& cluster_info);

enum class Shortage : std::uint8_t {
  nodes,    // fewer nodes than the replication factor
  spread,   // two replicas of each shard share the value of a label
  room,     // shards need replicas, and the eligible nodes are too full
  shared,   // two replicas of these shards share the value of a label now, avoidable or not
  zone,     // a zone has fewer nodes than the replicas wanted there
  log_gap,  // log-only replicas have discarded entries that are left in only one zone
};

struct PlacementProblem {
  Shortage shortage = Shortage::nodes;
  model::KeyspaceId keyspace;
  std::string text;  // "orders: 3 replicas are wanted, there are 2 nodes for them"
  friend bool operator==(const PlacementProblem&, const PlacementProblem&) = default;
};

// Returns a node's display name. An empty function gives "node 4".
using NodeNames = std::function<std::string(model::NodeId)>;

// The requirements that no move can satisfy with the current nodes, and the shards not spread.
[[nodiscard]] std::vector<PlacementProblem> placement_problems(const ClusterInfo& cluster_info,
                                                               const NodeNames& names = {});

// Whether the shard has a number of voters that it will not keep: one is replacing another, or the
// replication factor was lowered.
[[nodiscard]] bool is_changing_voters(const ShardInfo& shard, const ClusterInfo& cluster_info);

// Whether the remaining nodes that do not vote in a shard can take `replicas` more of its replicas.
struct SpareCapacity {
  bool is_there = false;
  std::vector<model::NodeId> too_full;  // if not: the nodes that lack only disk space
};

[[nodiscard]] SpareCapacity spare_capacity_for(const ShardInfo& shard, std::size_t replicas,
                                               const ClusterInfo& cluster_info);

// Whether `node` is in a zone for log-only replicas, and another node there can take its replica.
[[nodiscard]] bool has_spare_in_log_zone(const ShardInfo& shard, model::NodeId node,
                                         const ClusterInfo& cluster_info);

// Names the nodes whose disks are too full for another replica. Requires at least one node.
[[nodiscard]] std::string too_full_text(const std::vector<model::NodeId>& nodes,
                                        const NodeNames& names);

}  // namespace ostraka::placement
