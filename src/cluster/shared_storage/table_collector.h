// Deletes the tables that no replica or checkpoint needs, and superseded checkpoints. It runs on
// the leader of the meta shard.
//
// A round takes one keyspace at a time: it lists the tables, and then asks every node with a
// replica which it needs. The keyspace is skipped unless all of them answer, with the bounds that
// the directory has before and after. A table is deleted when consecutive rounds have found it
// unused for the store's grace period, and the store shows no other history. docs/design/0054
// explains why that is safe. After a store has moved, a round also copies the tables that it lacks.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/checkpoint_objects.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/store_history.h"
#include "cluster/shared_storage/table_objects.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "storage/tables/garbage.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class TableCollector {
 public:
  TableCollector(SharedStorageParts& parts, StoreHistory& history)
      : parts_(parts), history_(history) {}

  // Call only while this node leads the meta shard.
  void tick(const model::Directory& directory);
  void stop() { tasks_.cancel(); }
  // The next tick starts a round.
  void hurry() { round_at_ = {}; }
  // Another leader counts the time of unused tables from now on, or a store has moved.
  void forget() {
    rounds_.clear();
    superseded_.clear();
  }
  // Another cluster has attached the store's folder, as of the last round.
  [[nodiscard]] bool is_superseded(const model::ObjectStoreRecord& store) const {
    return superseded_.contains(store.folder);
  }
  [[nodiscard]] std::uint64_t deleted_tables() const { return deleted_tables_; }
  [[nodiscard]] std::uint64_t skipped_rounds() const { return skipped_rounds_; }

 private:
  using Tables = std::set<tables::TableId>;
  struct Target {
    model::ObjectStoreRecord store;
    model::KeyspaceId keyspace;
    tables::Location location;
    bool is_dropped = false;
  };

  // What one round finds in a keyspace.
  struct Findings {
    Tables unused = {};
    Tables needed = {};
    std::set<CheckpointName> old_checkpoints = {};
    bool needs_sources = false;  // for their checkpoints
  };

  // What the earlier rounds of a keyspace found.
  struct Rounds {
    std::optional<Tables> unused = {};
    std::set<CheckpointName> old_checkpoints = {};
    base::Instant unused_at = {};
    std::uint64_t listing_hash = 0;
    int complete = 0;  // consecutive rounds in which no table had to be copied
  };

  void forget_sources(const model::ObjectStoreRecord& store);
  port::Task<> run_round(std::vector<Target> targets);
  // In these, the context of an error says why the keyspace is skipped.
  port::Task<base::Status> collect(Target target);
  port::Task<base::Status> claim(model::ObjectStoreRecord store);
  port::Task<base::Result<Tables>> list(Target target);
  port::Task<base::Status> check_owner(model::ObjectStoreRecord store);
  port::Task<base::Status> find_use(Target target, Findings* found);
  port::Task<base::Status> ask_replicas(Target target, std::vector<model::ShardRecord> shards,
                                        Findings* found);
  port::Task<base::Status> read_checkpoints(Target target, Findings* found);
  port::Task<base::Status> copy_missing(Target target, const Findings* found);
  port::Task<base::Status> delete_checkpoints(Target target, std::set<CheckpointName> old);
  port::Task<base::Status> delete_unused(Target target, Tables unused);

  SharedStorageParts& parts_;
  StoreHistory& history_;
  base::Instant round_at_;
  bool is_in_round_ = false;
  std::map<model::KeyspaceId, Rounds> rounds_;
  std::set<std::string> superseded_;                // folders
  std::string token_;                               // identifies this process in the stores
  std::map<std::string, base::Instant> resume_at_;  // by folder, once it has been claimed
  std::uint64_t deleted_tables_ = 0;
  std::uint64_t skipped_rounds_ = 0;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
