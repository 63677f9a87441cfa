// Deletes the tables that no replica needs. It runs on the leader of the meta shard.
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
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/store_history.h"
#include "cluster/shared_storage/table_objects.h"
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
  // The next tick starts a round.
  void hurry() { round_at_ = {}; }
  // Another leader counts the time of unused tables from now on, or a store has moved.
  void forget() { rounds_.clear(); }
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

  // What the earlier rounds of a keyspace found.
  struct Rounds {
    std::optional<Tables> unused = {};
    base::Instant unused_at = {};
    std::uint64_t listing_hash = 0;
    int complete = 0;  // consecutive rounds in which no table had to be copied
  };

  void forget_sources(const model::ObjectStoreRecord& store);
  void begin_keyspace();
  void claim();
  void copy_missing();
  void list_tables_of_target();
  void ask_replicas(const model::Directory& directory);
  void on_answer(model::NodeId node, const base::Result<std::string>& answer);
  void delete_unused();
  void forget_dropped();
  void skip(const std::string& reason);
  void finish_keyspace();

  SharedStorageParts& parts_;
  StoreHistory& history_;
  base::Instant round_at_;
  std::vector<Target> targets_;  // the last is in progress
  Tables unused_;
  Tables needed_;
  std::vector<model::ShardRecord> shards_;
  std::size_t awaited_answers_ = 0;
  std::string objection_;  // why this keyspace must be skipped
  std::map<model::KeyspaceId, Rounds> rounds_;
  std::string token_;                               // identifies this process in the stores
  std::map<std::string, base::Instant> resume_at_;  // by folder, once it has been claimed
  std::uint64_t deleted_tables_ = 0;
  std::uint64_t skipped_rounds_ = 0;
};

}  // namespace ostraka::cluster
