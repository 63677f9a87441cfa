// Inspects the data shards of a simulated cluster through their replicas: key ranges, leaders, and
// whether the cluster has converged.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "model/ids.h"
#include "model/shard.h"
#include "sim/invariants/protocol_observer.h"
#include "sim/invariants/shard_ownership_checker.h"
#include "storage/kv/unresolved_txns.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::replica {
class Replica;
}

namespace ostraka::sim {

class Machine;
class World;

class ShardInspector {
 public:
  struct Expected {
    std::uint32_t voters = 0;
    std::optional<std::uint32_t> log_only = 0;  // of the voters; nullopt = any number
  };

  explicit ShardInspector(World& world) : world_(world) {}

  // Checks a replica after an event that changed it. Returns the first violation, if any.
  [[nodiscard]] std::optional<std::string> inspect(const Observer::DataShardReplica& moved,
                                                   const Observer::Clocks& clocks);
  // Describes what has not converged; empty if every shard has exactly its replicas and every key
  // has an owner. With `at_rest`, all replicas must also agree.
  [[nodiscard]] std::string unsettled(bool at_rest);

  // Lists every replica of every shard, one per line.
  [[nodiscard]] std::string cluster_info();
  // All unresolved transactions in this replica, overdue or not; empty if the replica does not
  // exist.
  [[nodiscard]] kv::UnresolvedTxns unresolved_txns(const std::string& node, model::ShardId shard);
  // Describes leftover transaction state in any replica, including the meta shard; empty if none.
  [[nodiscard]] std::string transaction_leftovers();

  // Looks up a database number; nullopt while no node knows it.
  [[nodiscard]] std::optional<model::KeyspaceId> keyspace(std::uint32_t database);
  // `at` is a key, or a slot number with slot partitioning. Zero if there is no such shard.
  [[nodiscard]] model::ShardId shard_at(std::uint32_t database, const std::string& at);
  [[nodiscard]] std::vector<model::ShardId> shards_of(std::uint32_t database);
  // Databases 0 to 15 are ordered like `range`.
  [[nodiscard]] model::Partition partition_of(std::uint32_t database);
  // Whether one of the database's shards has a learner or is changing its voters.
  [[nodiscard]] bool is_moving(std::uint32_t database);
  // Empty if the shard has no leader.
  [[nodiscard]] std::string leader(model::ShardId shard);
  // A replica of the database's first shard, by the newest primary-backup configuration on any
  // node. Position 0 is the primary; the backups follow in order. The replicas of a consensus
  // shard are in the order of the directory. Empty if there is none.
  [[nodiscard]] std::string configured_replica(std::uint32_t database, std::size_t place);

  // Sets the expected replication factor of the database's shards.
  void expect(std::uint32_t database, Expected replicas) { replicas_[database] = replicas; }
  // Suspends the check of the voter count while an operator changes replication factors and
  // members. Call expect() again when the changes are over.
  void allow_voter_changes() {
    are_voters_fixed_ = false;
    replicas_.clear();
  }
  [[nodiscard]] bool any() const { return !replicas_.empty(); }
  void write_off(model::NodeId node) { watch_.write_off(node); }
  [[nodiscard]] const ShardOwnershipChecker& watch() const { return watch_; }

 private:
  [[nodiscard]] replica::Replica* replica(const std::string& node, model::ShardId shard);
  [[nodiscard]] static replica::Replica* replica(Machine& machine, model::ShardId shard);
  // The replica's current range; nullopt if it is not running or owns no keys yet.
  [[nodiscard]] std::optional<ShardOwnershipChecker::ReplicaRange> replica_at(
      const Observer::DataShardReplica& piece, const Observer::Clocks& clocks);
  [[nodiscard]] std::string unsettled(model::ShardId shard, Expected replicas, bool at_rest);
  void mark_log_only(const Observer::DataShardReplica& moved);
  void mark_primary_backup(const Observer::DataShardReplica& moved, const Observer::Clocks& clocks);
  // Lists the shard's replicas, one per line.
  [[nodiscard]] std::string cluster_info_of(model::ShardId shard);
  [[nodiscard]] std::size_t replicas_of(model::KeyspaceId keyspace, std::size_t otherwise);

  World& world_;
  ShardOwnershipChecker watch_;
  bool are_voters_fixed_ = true;
  std::map<std::uint32_t, Expected> replicas_;  // by database
  std::set<std::pair<model::ShardId, model::NodeId>> log_only_leaders_;
  std::map<std::uint32_t, std::optional<model::KeyspaceId>> keyspaces_;
};

}  // namespace ostraka::sim
