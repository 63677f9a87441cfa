// Finds the size limit of a database in the directory. Threads: pure functions.
#pragma once

#include "model/cache_limit.h"
#include "model/directory.h"
#include "model/ids.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ostraka::model {

// Databases 0 to 15 keep their limit when they are resharded. Any other limit belongs to the
// keyspace's origin, whose ID is never reused, so a new keyspace cannot inherit it.
inline constexpr std::uint32_t kDatabasesWithOwnLimit = 16;

[[nodiscard]] constexpr CacheId cache_id_of_database(std::uint32_t database) {
  return {KeyspaceId(database + 1)};
}

[[nodiscard]] inline CacheId cache_id_of(const KeyspaceRecord& keyspace) {
  const std::uint32_t database = database_of(keyspace);
  return database < kDatabasesWithOwnLimit ? cache_id_of_database(database)
                                           : CacheId{origin_of(keyspace)};
}

// The keyspace that holds or is receiving the database. Null: it is unsharded, or was dropped.
[[nodiscard]] inline const KeyspaceRecord* keyspace_of(const Directory& directory, CacheId id) {
  const auto found = std::ranges::find_if(directory.keyspaces, [id](const KeyspaceRecord& each) {
    return cache_id_of(each) == id && !is_hidden(each);
  });
  return found == directory.keyspaces.end() ? nullptr : &*found;
}

// None for a keyspace that the directory does not have.
[[nodiscard]] inline std::optional<CacheId> cache_id_of(const Directory& directory,
                                                        KeyspaceId keyspace) {
  if (keyspace.value() - 1 < kDatabasesWithOwnLimit) {
    return CacheId{keyspace};
  }
  const auto found = std::ranges::find(directory.keyspaces, keyspace, &KeyspaceRecord::id);
  return found == directory.keyspaces.end() ? std::nullopt : std::optional(cache_id_of(*found));
}

// The version is 0 if there is no record.
[[nodiscard]] inline CacheRecord cache_record_of(const Directory& directory, CacheId id) {
  const auto found = std::ranges::find(directory.caches, id, &CacheRecord::id);
  return found == directory.caches.end() ? CacheRecord{.id = id} : *found;
}

}  // namespace ostraka::model
