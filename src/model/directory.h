// What the home shard says about the others: which keyspaces there are, how they are cut, who holds
// the pieces, and what the nodes are. Values only.
//
// Every node has a copy, as old as its replica of the home shard. A stale copy costs a round trip,
// never a wrong answer: a shard refuses what it does not hold. Stored as in
// docs/formats/directory.md.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/primary_config.h"
#include "model/replication.h"
#include "model/shard.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::model {

// Who answers a read that any copy may answer (READONLY). Numbers are stored: never re-used.
enum class ReadRouting : std::uint8_t {
  near = 0,  // the copy of the node that is asked, else the leader's
  round_robin = 1,
  weighted = 2,  // by the nodes' labels `weight`
  random = 3,
  least_connections = 4,
  weighted_least_connections = 5,
  source = 6,   // a client machine stays with a copy
  latency = 7,  // of two drawn ones, the one that has answered sooner lately
};

// Of one of databases 0 to 15 on its way between the home shard and a keyspace. Numbers are stored:
// never re-used.
enum class MigrationPhase : std::uint8_t {
  serving = 0,       // as all other keyspaces
  filling = 1,       // clients use the home shard, from which the keys are copied
  taking_over = 2,   // they wait for the last changes
  emptying = 3,      // clients use the keyspace, from which the keys are copied
  handing_back = 4,  // they wait for the last changes
};

// It is part of the five seconds that a command has.
inline constexpr std::uint64_t kCommitWaitMsMax = 1000;

// Which pipelined writes of one connection take effect in the order sent. Numbers are stored: never
// re-used.
enum class PipelineOrder : std::uint8_t {
  implied = 0,     // by the database number: see implied_pipeline_order()
  connection = 1,  // all of them
  per_key = 2,     // those that share a key
};

// The order of a keyspace whose record stores none, as all records below cluster version 4.
[[nodiscard]] constexpr PipelineOrder implied_pipeline_order(std::uint32_t database) {
  return database < 16 ? PipelineOrder::connection : PipelineOrder::per_key;
}

struct KeyspaceRecord {
  KeyspaceId id;
  std::string name;            // for people, unique
  std::uint32_t database = 0;  // SELECT n reaches it; unique
  Partition partition = Partition::range;
  std::uint8_t replicas = 3;        // copies wanted; with consensus 1, 3 or 5
  std::vector<std::string> spread;  // labels whose values differ between the replicas of a shard
  std::string prefer_leader = {};   // LABEL=VALUE of nodes that lead if they can; empty: any
  std::uint64_t split_bytes = 256U << 20;  // a shard that is larger is cut in two; 0 = never
  std::uint64_t split_ops = 5'000;         // or gets more reads and writes a second; 0 = never
  ReadRouting reads = ReadRouting::near;
  std::uint64_t history_ms = 0;      // for how long former values are kept
  std::uint64_t commit_wait_ms = 0;  // for how long writes wait out the difference of clocks
  MigrationPhase phase = MigrationPhase::serving;
  std::string progress = {};  // of that phase, as the controller writes it
  Replication replication = {};
  std::string ring = {};  // of a leaderless one: who has what (leaderless/membership/layout.h)
  PipelineOrder pipeline_order = PipelineOrder::implied;
  friend bool operator==(const KeyspaceRecord&, const KeyspaceRecord&) = default;
};

// Never `implied`.
[[nodiscard]] constexpr PipelineOrder pipeline_order_of(const KeyspaceRecord& keyspace) {
  return keyspace.pipeline_order == PipelineOrder::implied
             ? implied_pipeline_order(keyspace.database)
             : keyspace.pipeline_order;
}

// As operators write it.
[[nodiscard]] constexpr const char* pipeline_order_name(const KeyspaceRecord& keyspace) {
  return pipeline_order_of(keyspace) == PipelineOrder::connection ? "connection" : "per-key";
}

// A disk history of a node; another one has to be told everything anew.
struct ReplicaNode {
  NodeId node;
  Incarnation incarnation;
  friend auto operator<=>(const ReplicaNode&, const ReplicaNode&) = default;
};

// What a takeover in the mode performance has cost, as the node that answered the writes found it.
struct LostWrites {
  NodeId node;    // keeps them in a file; none: nothing was ever lost
  Term epoch;     // of the last of them
  LogIndex from;  // their first entry
  std::uint64_t count = 0;
  friend bool operator==(const LostWrites&, const LostWrites&) = default;
};

// Shared, since directories are copied and most shards have none; compared by value.
struct SharedPrimaryConfig : std::shared_ptr<const PrimaryConfig> {
  friend bool operator==(const SharedPrimaryConfig& a, const SharedPrimaryConfig& b) {
    return a.get() == b.get() || (a && b && *a == *b);
  }
};

struct ShardRecord {
  ShardId id;  // from 2, never re-used
  ShardBounds bounds;
  // Who votes first, until the group has a leader. A holder that has nothing of the shard begins it
  // with these; the first of them asks for leadership. Whoever comes later begins with nothing.
  std::vector<ReplicaNode> initial_members;
  // Who may hold a copy now; whoever is not in it deletes what it has.
  std::vector<ReplicaNode> replica_nodes;
  // To be split off from the shard that has its keys; nobody has confirmed yet that it was. It is
  // not routed to, not begun and not deleted.
  bool expected = false;
  // Its left neighbour has its keys. It is not routed to, not begun and not deleted: for a while
  // its copies answer what is sent again, and give the keys to copies of the neighbour that lag.
  bool merged = false;
  // Only for a shard with an external configuration. Only its own replicas change it.
  SharedPrimaryConfig primary_config = {};
  LostWrites lost = {};  // the last time
  friend bool operator==(const ShardRecord&, const ShardRecord&) = default;
};

struct NodeRecord {
  NodeId id;
  std::map<std::string, std::string> labels;  // zone=a, host=m7
  bool draining = false;                      // everything is moved away from it
  // Keyspace by name -> HOST:PORT where clients of Redis Cluster reach it on this node.
  std::map<std::string, std::string> cluster_addresses;
  friend bool operator==(const NodeRecord&, const NodeRecord&) = default;
};

struct RecoveryId {
  ShardId shard;
  friend auto operator<=>(const RecoveryId&, const RecoveryId&) = default;
};

// A shard lost the majority of its copies for good: one of those left goes on as another shard, and
// takes the old one's place as soon as it leads that.
struct RecoveryRecord {
  RecoveryId id;
  ShardId successor;
  ReplicaNode survivor;
  friend bool operator==(const RecoveryRecord&, const RecoveryRecord&) = default;
};

// What an operator does by hand. Numbers are stored: never re-used.
enum class ManualPlacementKind : std::uint8_t {
  move = 1,   // one node's copy to another node, where it stays
  lead = 2,   // another node leads, and goes on doing so
  merge = 3,  // with the left neighbour
};

enum class ManualPlacementState : std::uint8_t { open = 0, done = 1, failed = 2 };

struct ManualPlacementId {
  ShardId shard;
  ManualPlacementKind kind = ManualPlacementKind::move;
  friend auto operator<=>(const ManualPlacementId&, const ManualPlacementId&) = default;
};

// Kept here, the order outlives the controller that took it.
struct ManualPlacementRecord {
  ManualPlacementId id;
  ManualPlacementState state = ManualPlacementState::open;
  NodeId from = {};         // of a move
  NodeId to = {};           // who gets the copy, or leads
  base::WallTime since;     // given, or over, by the log time of the home shard
  std::string reason = {};  // why it failed, for people
  friend bool operator==(const ManualPlacementRecord&, const ManualPlacementRecord&) = default;
};

struct Directory {
  // Identifiers from here on have never been given away.
  KeyspaceId next_keyspace = kPartitionedFirst;
  ShardId next_shard{2};
  std::vector<KeyspaceRecord> keyspaces;  // sorted by id
  std::vector<ShardRecord> shards;        // sorted by keyspace, then lower bound
  std::vector<NodeRecord> nodes;          // sorted by id; a node without a record has no labels
  std::vector<RecoveryRecord> recoveries = {};     // under way; sorted by id
  std::vector<ManualPlacementRecord> orders = {};  // sorted by id
  friend bool operator==(const Directory&, const Directory&) = default;
};

}  // namespace ostraka::model
