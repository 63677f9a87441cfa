// The cluster as its controller sees it, put together from the reports of the nodes and the
// directory. Values only.
//
// A picture may be some seconds old, and parts of it older than others: no step relies on it for
// safety, since the shard's leader refuses what was judged by another configuration.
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
  double capacity = 1;  // its share of copies, leaders and load, compared with other nodes
  bool alive = true;    // was heard lately
  bool away = false;    // silent for longer than a restart takes: copies it was to get go elsewhere
  bool declared_dead = false;  // silent for so long that its copies are made good elsewhere
  bool draining = false;       // everything is moved away from it
  double cpu = 0;              // how much of its processors is busy, 0 to 1
  std::uint64_t disk_used = 0;
  std::uint64_t disk_free = 0;  // both 0: unknown
  friend bool operator==(const NodeInfo&, const NodeInfo&) = default;
};

struct ReplicaInfo {
  model::NodeId node;
  bool voter = true;      // else a learner
  bool caught_up = true;  // has what is committed, but for the last moments
  bool fit = true;        // to lead: one whose disk hangs would give the leadership up again
  friend bool operator==(const ReplicaInfo&, const ReplicaInfo&) = default;
};

// The copy of one node is to be on another one instead.
struct ReplicaMove {
  model::NodeId from;
  model::NodeId to;
  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

// As the shard's leader reports it.
struct ShardInfo {
  model::ShardId id;
  model::KeyspaceId keyspace;
  model::LogIndex configuration;  // of the group's newest configuration: a step names it
  std::vector<ReplicaInfo> replicas;
  model::NodeId leader;  // none: nobody leads, and nothing can be done
  std::uint64_t bytes = 0;
  double reads = 0;  // a second, as a mean over some time
  double writes = 0;
  // The membership, the leader or the bounds are being changed. A learner that is still being
  // copied is no change: its entry is committed.
  bool changing = false;
  std::optional<std::string> split_at;  // the position that halves its load, or else its bytes
  // What an operator wants, and what was just done by hand: that stays, whatever evenness and
  // spread would rather have, unless a node is lost or drained.
  std::optional<ReplicaMove> ordered = {};
  bool replicas_in_cooldown = false;
  bool leader_in_cooldown = false;
  model::NodeId pinned_leader = {};  // leads again whenever it can
  bool recently_busy = false;        // was large or busy a while ago: not to be merged
  bool joins = false;                // to be merged with its left neighbour whatever it is
  friend bool operator==(const ShardInfo&, const ShardInfo&) = default;
};

// The home shard is not in it: its members are the members of the cluster.
struct ClusterInfo {
  std::vector<NodeInfo> nodes;                   // a replica elsewhere counts as lost
  std::vector<model::KeyspaceRecord> keyspaces;  // shards of others are left alone
  std::vector<ShardInfo> shards;                 // as in the directory: neighbours side by side
  // Plan::balancing of the plan before; false for a controller that begins.
  bool balancing = false;
  friend bool operator==(const ClusterInfo&, const ClusterInfo&) = default;
};

}  // namespace ostraka::placement
