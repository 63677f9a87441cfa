// The planner's input: the controller's view of the cluster, built from the nodes' reports and the
// directory. Values only.
//
// The view may be seconds old, and some parts older than others. Safety does not depend on it,
// because a shard's leader rejects a step that was planned for another configuration.
#pragma once

#include "model/directory.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::placement {

struct NodeInfo {
  model::NodeId id;
  std::map<std::string, std::string> labels = {};  // zone=a, host=m7
  double capacity = 1;  // its relative share of replicas, leaders and load
  bool alive = true;    // heard from recently
  // Silent for longer than a restart takes. Replicas planned for it go to other nodes.
  bool away = false;
  bool declared_dead = false;  // silent for so long that its shards are re-replicated
  bool draining = false;       // all its replicas are being moved away
  double cpu = 0;              // CPU utilisation, 0 to 1
  std::uint64_t disk_used = 0;
  std::uint64_t disk_free = 0;  // both 0: unknown

  // Its log-only replicas count, now or when the node returns.
  [[nodiscard]] bool keeps_logs() const { return !declared_dead && !draining; }
  friend bool operator==(const NodeInfo&, const NodeInfo&) = default;
};

struct ReplicaInfo {
  model::NodeId node;
  bool voter = true;      // otherwise a learner
  bool caught_up = true;  // has all but the most recent committed entries
  bool fit = true;        // fit to lead; a node with a hung disk would resign at once
  bool log_only = false;
  bool has_gap = false;  // log-only, and has discarded entries that a full replica may need
  friend bool operator==(const ReplicaInfo&, const ReplicaInfo&) = default;
};

// A request to move a replica from one node to another.
struct ReplicaMove {
  model::NodeId from;
  model::NodeId to;
  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

// A shard as its leader reports it.
struct ShardInfo {
  model::ShardId id;
  model::KeyspaceId keyspace;
  model::LogIndex configuration;  // index of the newest configuration; steps carry it
  std::vector<ReplicaInfo> replicas;
  model::NodeId leader;  // none: no leader, so no step is possible
  std::uint64_t bytes = 0;
  // A new replica needs this space too. It has no part in splits and merges, which do not divide
  // it.
  std::uint64_t change_log_bytes = 0;
  double reads = 0;  // per second, averaged
  double writes = 0;
  // The membership, leader or bounds are changing. A learner that is still receiving its snapshot
  // does not count, because its configuration entry is committed.
  bool changing = false;
  std::optional<std::string> split_at;  // the position that halves its load, or else its bytes
  // An operator's order, and the cooldowns after manual changes. Balancing and spreading leave such
  // a placement alone, unless a node is dead or draining.
  std::optional<ReplicaMove> ordered = {};
  bool replicas_in_cooldown = false;
  bool leader_in_cooldown = false;
  model::NodeId pinned_leader = {};  // regains leadership whenever it can
  bool recently_busy = false;        // recently large or busy: not merged
  bool is_hot = false;               // among hot_shards() for some seconds: split
  bool joins = false;                // ordered to merge into its left neighbour
  friend bool operator==(const ShardInfo&, const ShardInfo&) = default;

  [[nodiscard]] std::uint64_t disk_bytes() const { return bytes + change_log_bytes; }
};

// Excludes the meta shard, which is on every member of the cluster.
struct ClusterInfo {
  std::vector<NodeInfo> nodes;                   // a replica on any other node counts as lost
  std::vector<model::KeyspaceRecord> keyspaces;  // shards of other keyspaces are ignored
  std::vector<ShardInfo> shards;                 // in directory order: neighbours are adjacent
  // Plan::balancing of the previous plan; false for a new controller.
  bool balancing = false;
  friend bool operator==(const ClusterInfo&, const ClusterInfo&) = default;
};

}  // namespace ostraka::placement
