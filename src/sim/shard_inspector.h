// The shards of keyspaces in a simulated cluster, as their replicas have them: who holds what, who
// leads what, and whether all is as it has to be when nothing more happens.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "kv/unresolved_txns.h"
#include "model/ids.h"
#include "model/shard.h"
#include "sim/invariants/protocol_observer.h"
#include "sim/invariants/shard_ownership_checker.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::replica {
class Replica;
}

namespace ostraka::sim {

class Machine;
class World;

class ShardInspector {
 public:
  explicit ShardInspector(World& world) : world_(world) {}

  // After an event in which something happened in this one. The first violation, or nothing.
  [[nodiscard]] std::optional<std::string> inspect(const Observer::DataShardReplica& moved,
                                                   const Observer::Clocks& clocks);
  // What is not as it has to be, in a few words; empty: nothing. Each has its copies, nobody else
  // has one, and every key is held; at rest all copies agree as well.
  [[nodiscard]] std::string unsettled(bool at_rest);

  // Of each shard every copy, on a line of its own.
  [[nodiscard]] std::string cluster_info();
  // All that transactions have in this copy, overdue or not; nothing when there is no such copy.
  [[nodiscard]] kv::UnresolvedTxns unresolved_txns(const std::string& node, model::ShardId shard);
  // What they have left in some replica, of the home shard too; empty: nothing.
  [[nodiscard]] std::string transaction_leftovers();

  // By the number that clients select; none while no node knows it.
  [[nodiscard]] std::optional<model::KeyspaceId> keyspace(std::uint32_t database);
  // `at`: a key, of slots a number. Zero: there is none.
  [[nodiscard]] model::ShardId shard_at(std::uint32_t database, const std::string& at);
  [[nodiscard]] std::vector<model::ShardId> shards_of(std::uint32_t database);
  // Databases 0 to 15 are in the order of `range`.
  [[nodiscard]] model::Partition partition_of(std::uint32_t database);
  // Whether one of its shards has a copy that does not vote yet, or is changing its voters.
  [[nodiscard]] bool is_moving(std::uint32_t database);
  // Empty when nobody leads it.
  [[nodiscard]] std::string leader(model::ShardId shard);
  // Of the database's first shard, by the newest appointment that any node knows: the primary for
  // place 0, then the backups in their order. Empty when there is none.
  [[nodiscard]] std::string configured_replica(std::uint32_t database, std::size_t place);

  // How many copies its shards are to have.
  void expect(std::uint32_t database, std::uint32_t replicas) { replicas_[database] = replicas; }
  // An operator changes replication factors and members: the number of voters is no invariant, and
  // expect() has to be told again when the changes are over.
  void allow_voter_changes() {
    are_voters_fixed_ = false;
    replicas_.clear();
  }
  [[nodiscard]] bool any() const { return !replicas_.empty(); }
  [[nodiscard]] const ShardOwnershipChecker& watch() const { return watch_; }

 private:
  [[nodiscard]] replica::Replica* replica(const std::string& node, model::ShardId shard);
  [[nodiscard]] static replica::Replica* replica(Machine& machine, model::ShardId shard);
  // As it is now; nothing when it does not run or holds no keys yet.
  [[nodiscard]] std::optional<ShardOwnershipChecker::ReplicaRange> replica_at(
      const Observer::DataShardReplica& piece, const Observer::Clocks& clocks);
  [[nodiscard]] std::string unsettled(model::ShardId shard, std::uint32_t replicas, bool at_rest);
  void mark_primary_backup(const Observer::DataShardReplica& moved, const Observer::Clocks& clocks);
  // Each copy on a line of its own.
  [[nodiscard]] std::string cluster_info_of(model::ShardId shard);
  [[nodiscard]] std::size_t replicas_of(model::KeyspaceId keyspace, std::size_t otherwise);

  World& world_;
  ShardOwnershipChecker watch_;
  bool are_voters_fixed_ = true;
  std::map<std::uint32_t, std::uint32_t> replicas_;  // by database
  std::map<std::uint32_t, std::optional<model::KeyspaceId>> keyspaces_;
};

}  // namespace ostraka::sim
