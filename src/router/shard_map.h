// Which shard has what, as this node knows it: the directory, ready for looking up.
//
// Values; immutable once made, shared by pointer. Threads: any.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"

#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace ostraka::router {

class ShardMap {
 public:
  ShardMap() = default;
  // Requires a sorted directory (codec::sort_directory).
  explicit ShardMap(model::Directory directory);

  // Null when there is none. Pointers live as long as the map.
  [[nodiscard]] const model::KeyspaceRecord* keyspace(model::KeyspaceId id) const;
  [[nodiscard]] const model::KeyspaceRecord* database(std::uint32_t number) const;
  // It was there. A map that lacks a keyspace may also be older than it.
  [[nodiscard]] bool was_dropped(model::KeyspaceId id) const {
    return model::is_partitioned(id) && id < directory_.next_keyspace && keyspace(id) == nullptr;
  }
  // In order, without gaps; empty when the keyspace is unknown.
  [[nodiscard]] std::span<const model::ShardRecord> shards(model::KeyspaceId keyspace) const;
  // Whose interval has the position; null when the keyspace is unknown.
  [[nodiscard]] const model::ShardRecord* find(model::KeyspaceId keyspace,
                                               base::ByteView position) const;
  // Null when there is none.
  [[nodiscard]] const model::ShardRecord* shard(model::ShardId id) const;
  [[nodiscard]] const model::Directory& directory() const { return directory_; }
  [[nodiscard]] bool has_commit_waits() const { return has_commit_waits_; }

 private:
  model::Directory directory_;
  // Sorted: to directory_.shards. Whoever hears of shards one by one must not look through all.
  std::vector<std::pair<model::ShardId, std::size_t>> by_id_;
  std::map<std::uint32_t, std::size_t> databases_;  // to directory_.keyspaces
  bool has_commit_waits_ = false;
};

}  // namespace ostraka::router
