// Who shall hold and lead which shard: from a picture of the cluster to the next steps.
//
// Every step leaves a shard with one, three or five voters of which a majority is alive, and takes
// no copy away before another one votes in its place. Steps of one plan are for different shards
// and may be carried out side by side; whatever is not done comes again with the next plan. A plan
// of a balanced cluster is empty.
//
// Threads: pure functions; the same picture gives the same plan. Time: one pass over the shards,
// and for each step one over the nodes.
#pragma once

#include "model/directory.h"
#include "model/ids.h"
#include "placement/cluster_info.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::placement {

enum class StepKind : std::uint8_t {
  add_learner,     // `node` begins a copy, without a vote
  change_voters,   // `voters` vote from now on, by joint consensus; voters outside it leave
  remove_learner,  // `node` gives up its copy, which never voted
  transfer,        // `node` leads
  split,           // at `position`
  merge,           // with its right neighbour `other`, which has the same replicas and leader
};

struct Step {
  StepKind kind = StepKind::add_learner;
  model::ShardId shard;
  // What it was judged by: the shard's leader refuses the step when its group has another one.
  model::LogIndex configuration;
  model::NodeId node;
  std::vector<model::NodeId> voters;  // sorted
  std::string position;
  model::ShardId other;
  std::string reason;  // for people
  friend bool operator==(const Step&, const Step&) = default;
};

// What a keyspace is cut into at first, and keeps when nobody uses it. With one for each node, the
// load of a node that is lost would all go to one other.
inline constexpr std::size_t kShardsPerNode = 2;

struct Limits {
  std::size_t steps = 1'000;           // of one plan that copy nothing
  std::size_t replica_copies = 4'096;  // being copied at once in the cluster,
  std::size_t copies_to_node = 2;      // to one node,
  std::size_t copies_from_node = 2;    // and from one, by the leaders that it has
  std::size_t transfers = 10;          // of one plan, to or from one node
  bool split = false;                  // whether the nodes can carry it out
  bool merge = false;
};

struct Plan {
  std::vector<Step> steps;  // the most endangered shards first
  // Balancing begins when something is far from even and goes on until it is close to it: the next
  // picture tells which of the two holds.
  bool balancing = false;
};

[[nodiscard]] Plan plan(const ClusterInfo& cluster_info, const Limits& limits);

// Whether a shard would not hinder a merge with a neighbour, by its size and load.
[[nodiscard]] bool is_small(const ShardInfo& shard, const model::KeyspaceRecord& keyspace);

// Founders of new shards, spread over the nodes; the first of each list leads. Fewer than the
// keyspace wants when there are too few nodes, never two; empty lists when there is none. Drained
// nodes are used only where the others are too few. `record` need not be in the picture.
[[nodiscard]] std::vector<std::vector<model::NodeId>> place(const ClusterInfo& cluster_info,
                                                            const model::KeyspaceRecord& record,
                                                            std::size_t shards);

// Why a step would harm the shard as it is now; empty when it would not. The planner never needs
// it: it is for whoever carries out what may be old, and for tests.
[[nodiscard]] std::string rejection_reason(const Step& step, const ClusterInfo& cluster_info,
                                           const ShardInfo& shard);

// "shard 7: node 4 adds a replica (node 2 is lost)"
[[nodiscard]] std::string to_text(const Step& step);

}  // namespace ostraka::placement
