// The directory: the meta shard's catalogue of keyspaces, shards, replica locations and nodes.
// Values only.
//
// Every node has a copy, as current as its replica of the meta shard. A stale copy costs a round
// trip but never causes a wrong answer, because a shard refuses keys that it does not hold. Format:
// docs/formats/directory.md.
#pragma once

#include "base/time.h"
#include "model/cache_limit.h"
#include "model/ids.h"
#include "model/labels.h"
#include "model/object_stores.h"
#include "model/primary_config.h"
#include "model/replication.h"
#include "model/shard.h"
#include "model/timeouts.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::model {

// Which replica serves a READONLY read. The values are stored; never reuse one.
enum class ReadRouting : std::uint8_t {
  near = 0,  // the local replica if there is one, otherwise the leader
  round_robin = 1,
  weighted = 2,  // by each node's label `weight`
  random = 3,
  least_connections = 4,
  weighted_least_connections = 5,
  source = 6,   // a client host sticks to one replica
  latency = 7,  // the faster of two random replicas, by recent latency
  zone = 8,     // the local replica, otherwise one in this node's zone, otherwise the leader
};

// A keyspace's part in a migration, which copies a database between two keyspaces, or between a
// keyspace and the meta shard (docs/design/0020). The values are stored; never reuse one.
enum class MigrationPhase : std::uint8_t {
  serving = 0,       // no migration in progress
  filling = 1,       // the target: the keys are copied into it
  taking_over = 2,   // the target: clients wait while the last changes are copied
  emptying = 3,      // the source: clients use it, and its keys are copied
  handing_back = 4,  // the source: clients wait while the last changes are copied
  // These three are closed to clients, and need cluster version 6.
  retired = 5,   // a former source; backups can still read its old versions
  vacated = 6,   // a former source; only its change log remains
  replaced = 7,  // by another keyspace's data; it keeps its keys until it is dropped
};

// Set in the database number of a keyspace that clients cannot select: a target while its source is
// a keyspace, and a former source. The other bits are the number of the database that it is for.
inline constexpr std::uint32_t kHiddenDatabase = 0x8000'0000U;

// What links the keyspaces that hold one database in turn. Needs cluster version 6.
struct Succession {
  KeyspaceId target = {};   // of the migration that empties this keyspace; none: the meta shard
  KeyspaceId origin = {};   // see origin_of()
  KeyspaceId lineage = {};  // see lineage_of()
  // A former source: the cutover's timestamp. Later writes are in the target.
  std::int64_t closed_at = 0;
  bool continues_unsharded = false;  // its change stream continues the stream in the meta shard
  bool is_repartitioned = false;     // its key order differs from that of its origin
  friend bool operator==(const Succession&, const Succession&) = default;
};

// The commit wait counts against a command's five-second timeout.
inline constexpr std::uint64_t kCommitWaitMsMax = 1000;

// Which pipelined writes of one connection take effect in the order sent. The values are stored;
// never reuse one.
enum class PipelineOrder : std::uint8_t {
  implied = 0,     // by the database number: see implied_pipeline_order()
  connection = 1,  // all of them
  per_key = 2,     // those that share a key
};

// The order of a keyspace whose record stores none, as all records below cluster version 4.
[[nodiscard]] constexpr PipelineOrder implied_pipeline_order(std::uint32_t database) {
  return database < 16 ? PipelineOrder::connection : PipelineOrder::per_key;
}

// The data model of a keyspace, fixed at its creation. The values are stored; never reuse one.
enum class KeyspaceApi : std::uint8_t {
  redis = 0,
  etcd = 1,  // one consensus shard with revisions, leases and watches (docs/etcd.md)
};

struct KeyspaceRecord {
  KeyspaceId id;
  std::string name;            // unique display name
  std::uint32_t database = 0;  // the number for SELECT; unique
  Partition partition = Partition::range;
  std::uint8_t replicas = 3;        // replication factor; 1, 3 or 5 with consensus
  std::vector<std::string> spread;  // labels whose values differ between the replicas of a shard
  std::string prefer_leader = {};   // LABEL=VALUE of the preferred leader nodes; empty: any
  std::uint64_t split_bytes = 1U << 30;  // split a shard above this size; 0 = never
  std::uint64_t split_ops = 5'000;       // may split above this many per second; 0 = never
  ReadRouting reads = ReadRouting::near;
  std::uint64_t history_ms = 0;      // MVCC retention
  std::uint64_t commit_wait_ms = 0;  // how long writes wait out clock skew
  MigrationPhase phase = MigrationPhase::serving;
  std::string progress = {};  // progress of that phase, written by the controller
  Replication replication = {};
  std::string ring =
      {};  // leaderless only: the ring layout (routing/leaderless/membership/layout.h)
  PipelineOrder pipeline_order = PipelineOrder::implied;
  KeyspaceApi api = KeyspaceApi::redis;
  std::uint64_t compact_after_ms = 0;  // etcd only: the age at which history is compacted; 0: never
  std::uint64_t changes_ms = 0;        // retention of the change stream; 0: no stream
  std::uint8_t engine = 0;             // the number of its consensus engine; 0: the cluster's
  ZoneCounts zone_replicas = {};  // the voters of a shard in each zone; empty: `spread` decides
  ZoneCounts read_replicas = {};  // non-voting replicas, in zones that get no voter
  bool split_tags = false;        // fixed at creation; copied into the bounds of its shards
  MemberOrder member_order = MemberOrder::storage;  // likewise
  Sites sites = {};                                 // multi-leader only
  std::string store =
      {};  // the object store of its tables, fixed at creation; empty: local storage
  Succession succession = {};
  friend bool operator==(const KeyspaceRecord&, const KeyspaceRecord&) = default;
};

[[nodiscard]] constexpr bool is_hidden(const KeyspaceRecord& keyspace) {
  return (keyspace.database & kHiddenDatabase) != 0;
}

// The database that the keyspace serves or, if it is hidden, belongs to.
[[nodiscard]] constexpr std::uint32_t database_of(const KeyspaceRecord& keyspace) {
  return keyspace.database & ~kHiddenDatabase;
}

// Whether the keyspace is the source or the target of a migration that has not switched yet.
[[nodiscard]] constexpr bool is_migrating(const KeyspaceRecord& keyspace) {
  return keyspace.phase != MigrationPhase::serving && keyspace.phase < MigrationPhase::retired;
}

// Identifies the database, until it is dropped. Connections, consumer groups and the size limit
// belong to it.
[[nodiscard]] constexpr KeyspaceId origin_of(const KeyspaceRecord& keyspace) {
  return keyspace.succession.origin.is_none() ? keyspace.id : keyspace.succession.origin;
}

// Identifies the database's history of changes: a migration keeps it, and a replacement starts a
// new history. A standby knows the keyspace by this ID.
[[nodiscard]] constexpr KeyspaceId lineage_of(const KeyspaceRecord& keyspace) {
  return keyspace.succession.lineage.is_none() ? keyspace.id : keyspace.succession.lineage;
}

// Never `implied`.
[[nodiscard]] constexpr PipelineOrder pipeline_order_of(const KeyspaceRecord& keyspace) {
  return keyspace.pipeline_order == PipelineOrder::implied
             ? implied_pipeline_order(keyspace.database)
             : keyspace.pipeline_order;
}

// The spelling that operators use.
[[nodiscard]] constexpr const char* pipeline_order_name(const KeyspaceRecord& keyspace) {
  return pipeline_order_of(keyspace) == PipelineOrder::connection ? "connection" : "per-key";
}

// One incarnation of a node. A different incarnation has none of the replica's data.
struct ReplicaNode {
  NodeId node;
  Incarnation incarnation;
  friend auto operator<=>(const ReplicaNode&, const ReplicaNode&) = default;
};

// Acknowledged writes lost in a failover in performance mode, as found by the node that
// acknowledged them.
struct LostWrites {
  NodeId node;    // the node that keeps them in a file; none: nothing was ever lost
  Term epoch;     // epoch of the last lost write
  LogIndex from;  // index of the first lost write
  std::uint64_t count = 0;
  friend bool operator==(const LostWrites&, const LostWrites&) = default;
};

// A shared pointer, because directories are copied and most shards have none. Compared by value.
struct SharedPrimaryConfig : std::shared_ptr<const PrimaryConfig> {
  friend bool operator==(const SharedPrimaryConfig& a, const SharedPrimaryConfig& b) {
    return a.get() == b.get() || (a && b && *a == *b);
  }
};

struct ShardRecord {
  ShardId id;  // from 2, never re-used
  ShardBounds bounds;
  // The initial voters, listed until the group has a leader. A listed node without state starts the
  // shard with these members, and the first of them campaigns. Later replicas start empty.
  std::vector<ReplicaNode> initial_members;
  // The nodes that may hold a replica. Any other node deletes its replica.
  std::vector<ReplicaNode> replica_nodes;
  // The shard is the child of a split that is not yet confirmed. It is not routed to, and its
  // replicas are neither created nor deleted.
  bool expected = false;
  // The left neighbour has absorbed the shard. It is not routed to, and its replicas are neither
  // created nor deleted: for a while they answer retries and hand the keys to lagging replicas of
  // the neighbour.
  bool merged = false;
  // Only for a shard with an external configuration. Only its own replicas change it.
  SharedPrimaryConfig primary_config = {};
  LostWrites lost = {};  // the most recent loss
  friend bool operator==(const ShardRecord&, const ShardRecord&) = default;
};

struct NodeRecord {
  NodeId id;
  std::map<std::string, std::string> labels;  // zone=a, host=m7
  bool draining = false;                      // all replicas are being moved off the node
  // Keyspace name -> HOST:PORT at which Redis Cluster clients reach the keyspace on this node.
  std::map<std::string, std::string> cluster_addresses;
  // Keyspace name -> URL at which etcd clients reach the keyspace on this node.
  std::map<std::string, std::string> etcd_urls = {};
  friend bool operator==(const NodeRecord&, const NodeRecord&) = default;
};

struct RecoveryId {
  ShardId shard;
  friend auto operator<=>(const RecoveryId&, const RecoveryId&) = default;
};

// An unsafe recovery. The shard has permanently lost a majority of its replicas, so one survivor
// continues as a new shard, which replaces the old shard once the survivor leads it.
struct RecoveryRecord {
  RecoveryId id;
  ShardId successor;
  ReplicaNode survivor;
  friend bool operator==(const RecoveryRecord&, const RecoveryRecord&) = default;
};

// An operator's manual placement order. The values are stored; never reuse one.
enum class ManualPlacementKind : std::uint8_t {
  move = 1,   // move a replica to another node and pin it there
  lead = 2,   // transfer leadership to another node and pin it there
  merge = 3,  // with the left neighbour
};

enum class ManualPlacementState : std::uint8_t { open = 0, done = 1, failed = 2 };

struct ManualPlacementId {
  ShardId shard;
  ManualPlacementKind kind = ManualPlacementKind::move;
  friend auto operator<=>(const ManualPlacementId&, const ManualPlacementId&) = default;
};

// Stored in the directory, so that the order survives a change of controller.
struct ManualPlacementRecord {
  ManualPlacementId id;
  ManualPlacementState state = ManualPlacementState::open;
  NodeId from = {};         // the source of a move
  NodeId to = {};           // the node that gets the replica or the leadership
  base::WallTime since;     // when it was issued or finished, in the meta shard's log time
  std::string reason = {};  // human-readable cause of a failure
  friend bool operator==(const ManualPlacementRecord&, const ManualPlacementRecord&) = default;
};

// A cluster's part in standby replication. The values are stored; never reuse one.
enum class ClusterRole : std::uint8_t {
  primary = 0,    // serves clients, with or without a standby
  standby = 1,    // follows a primary, and serves reads
  demoting = 2,   // a primary that has stopped accepting writes for a switchover
  promoting = 3,  // a standby that has stopped following, and does not accept writes yet
  fenced = 4,     // a former primary whose standby was promoted; serves nothing
};

// There is only one record.
struct StandbyId {
  friend auto operator<=>(const StandbyId&, const StandbyId&) = default;
};

// A cluster that never took part in standby replication stores no record, and has these values.
struct StandbyRecord {
  StandbyId id = {};
  ClusterRole role = ClusterRole::primary;
  std::string pairing = {};  // everything else (cluster/standby/pairing.h)
  friend bool operator==(const StandbyRecord&, const StandbyRecord&) = default;
};

// There is only one record.
struct SettingsId {
  friend auto operator<=>(const SettingsId&, const SettingsId&) = default;
};

// A cluster whose settings were never changed stores no record, and has these values.
struct SettingsRecord {
  SettingsId id = {};
  Timeouts timeouts = {};
  std::string prefer_leader = {};  // LABEL=VALUE of the meta shard's preferred leaders; empty: any
  // The other sites of multi-leader keyspaces, each with the Redis addresses of its nodes.
  std::map<std::string, std::vector<std::string>> sites = {};
  friend bool operator==(const SettingsRecord&, const SettingsRecord&) = default;
};

// There is only one record.
struct AccessId {
  friend auto operator<=>(const AccessId&, const AccessId&) = default;
};

// The users and the members' certificates (codec/cluster/access.h). A shared pointer, because
// directories are copied. Compared by value.
struct AccessRecord {
  AccessId id = {};
  std::shared_ptr<const std::string> contents = {};  // null: there is no record
  friend bool operator==(const AccessRecord& a, const AccessRecord& b) {
    return a.contents == b.contents || (a.contents && b.contents && *a.contents == *b.contents);
  }
};

struct Directory {
  // The next unused identifiers.
  KeyspaceId next_keyspace = kPartitionedFirst;
  ShardId next_shard{2};
  std::vector<KeyspaceRecord> keyspaces;  // sorted by id
  std::vector<ShardRecord> shards;        // sorted by keyspace, then lower bound
  std::vector<NodeRecord> nodes;          // sorted by id; a node without a record has no labels
  std::vector<RecoveryRecord> recoveries = {};     // under way; sorted by id
  std::vector<ManualPlacementRecord> orders = {};  // sorted by id
  StandbyRecord standby = {};
  SettingsRecord settings = {};
  AccessRecord access = {};
  std::vector<CacheRecord> caches = {};  // sorted by id
  StoresRecord stores = {};
  friend bool operator==(const Directory&, const Directory&) = default;
};

// Empty for a node without a record.
[[nodiscard]] inline const Labels& labels_of(const Directory& directory, NodeId node) {
  static const Labels kNone;
  const auto record = std::ranges::lower_bound(directory.nodes, node, {}, &NodeRecord::id);
  return record != directory.nodes.end() && record->id == node ? record->labels : kNone;
}

}  // namespace ostraka::model
