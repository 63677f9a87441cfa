// Deletes the tables that no replica needs. It runs on the leader of the meta shard.
//
// A round takes one keyspace at a time: it lists the tables, and then asks every node with a
// replica which it needs. The keyspace is skipped unless all of them answer, with the bounds that
// the directory has before and after. A table is deleted in the second round that finds it unused.
// docs/design/0054 explains why that is safe.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "tables/garbage.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class TableCollector {
 public:
  explicit TableCollector(SharedStorageParts& parts) : parts_(parts) {}

  // Call only while this node leads the meta shard.
  void tick(const model::Directory& directory);
  [[nodiscard]] std::uint64_t deleted_tables() const { return deleted_tables_; }
  [[nodiscard]] std::uint64_t skipped_rounds() const { return skipped_rounds_; }

 private:
  using Tables = std::set<tables::TableId>;
  struct Target {
    std::string store;
    model::KeyspaceId keyspace;
    tables::Location location;
    std::string collector_key;
    bool is_dropped = false;
  };

  void claim_next();
  void list_tables_of_target();
  void ask_replicas(const model::Directory& directory);
  void on_answer(model::NodeId node, const base::Result<std::string>& answer);
  void delete_unused();
  void forget_dropped();
  void skip(const std::string& reason);
  void finish_keyspace();

  SharedStorageParts& parts_;
  base::Instant round_at_ = base::Instant::never();
  std::vector<Target> targets_;  // the last is in progress
  Tables unused_;
  std::vector<model::ShardRecord> shards_;
  std::size_t awaited_answers_ = 0;
  std::string objection_;  // why this keyspace must be skipped
  std::map<model::KeyspaceId, Tables> unused_before_;
  std::string token_;                               // identifies this process in the stores
  std::map<std::string, base::Instant> resume_at_;  // by collector key, once it has been claimed
  std::uint64_t deleted_tables_ = 0;
  std::uint64_t skipped_rounds_ = 0;
};

}  // namespace ostraka::cluster
