// This node's view of which shard has which keys: the directory, indexed for lookups.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::router {

// New records for a run of neighbouring shards, which cover the same keys as the old ones.
struct ShardMapPatch {
  std::size_t first = 0;  // index into the map's shards
  std::size_t count = 0;
  std::vector<model::ShardRecord> shards = {};
};

class ShardMap {
 public:
  ShardMap() = default;
  // Requires a sorted directory (codec::sort_directory).
  explicit ShardMap(model::Directory directory);

  // Returns the replaced records.
  std::vector<model::ShardRecord> apply(ShardMapPatch patch);
  // Copies what changes along with the shards: the operator's orders and the next identifier.
  void copy_orders(const model::Directory& directory);

  // Null if not found. Pointers are valid until the map changes. Only keyspace() finds a hidden
  // keyspace.
  [[nodiscard]] const model::KeyspaceRecord* keyspace(model::KeyspaceId id) const;
  [[nodiscard]] const model::KeyspaceRecord* database(std::uint32_t number) const;
  [[nodiscard]] const model::KeyspaceRecord* named(std::string_view name) const;
  // Whether the keyspace once existed. A map can also lack a keyspace because the map is older.
  [[nodiscard]] bool was_dropped(model::KeyspaceId id) const {
    return model::is_partitioned(id) && id < directory_.next_keyspace && keyspace(id) == nullptr;
  }
  // In order, without gaps; empty when the keyspace is unknown.
  [[nodiscard]] std::span<const model::ShardRecord> shards(model::KeyspaceId keyspace) const;
  // The shard whose range contains the position; null if the keyspace is unknown.
  [[nodiscard]] const model::ShardRecord* find(model::KeyspaceId keyspace,
                                               base::ByteView position) const;
  // Null if not found.
  [[nodiscard]] const model::ShardRecord* shard(model::ShardId id) const;
  [[nodiscard]] const model::Directory& directory() const { return directory_; }
  [[nodiscard]] bool has_commit_waits() const { return has_commit_waits_; }
  [[nodiscard]] bool has_etcd_keyspaces() const { return has_etcd_keyspaces_; }

 private:
  model::Directory directory_;
  // Sorted indexes into directory_.shards, so that a lookup by identifier needs no linear scan.
  std::vector<std::pair<model::ShardId, std::size_t>> by_id_;
  std::map<std::uint32_t, std::size_t> databases_;  // indexes into directory_.keyspaces
  bool has_commit_waits_ = false;
  bool has_etcd_keyspaces_ = false;
};

}  // namespace ostraka::router
