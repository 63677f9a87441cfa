#include "cluster/migration/migration_records.h"

#include "base/assert.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/shared_storage/store_definition.h"
#include "model/cache_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {

const model::KeyspaceRecord* record_with_id(const model::Directory& directory,
                                            model::KeyspaceId keyspace) {
  const auto found = std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id);
  return found == directory.keyspaces.end() ? nullptr : &*found;
}

model::KeyspaceRecord hidden_for(const model::KeyspaceRecord& owner, model::KeyspaceRecord keyspace,
                                 model::MigrationPhase phase) {
  OSTRAKA_ASSERT(!is_hidden(owner), "the owner has the database's name");
  keyspace.name = fmt::format("{}~{}", owner.name, keyspace.id.value());
  keyspace.database = owner.database | model::kHiddenDatabase;
  keyspace.phase = phase;
  keyspace.progress.clear();
  keyspace.succession.target = {};
  return keyspace;
}

DirectoryChange switch_to_target(const model::Directory& directory,
                                 const model::KeyspaceRecord& source, std::int64_t timestamp,
                                 bool is_replacement) {
  using model::MigrationPhase;
  OSTRAKA_ASSERT(source.phase == MigrationPhase::handing_back, "the source is closed");
  DirectoryChange change;
  model::KeyspaceRecord former = hidden_for(
      source, source, is_replacement ? MigrationPhase::replaced : MigrationPhase::retired);
  former.succession.closed_at = timestamp;
  change.put(former);
  if (is_converting(source)) {
    const model::KeyspaceRecord* const hidden = record_with_id(directory, source.succession.target);
    OSTRAKA_ASSERT(hidden != nullptr, "the target exists as long as the migration");
    model::KeyspaceRecord target = *hidden;
    target.name = source.name;
    target.database = source.database;
    target.phase = MigrationPhase::serving;
    // These may have been altered during the copy.
    keyspace_settings::copy(keyspace_settings::Standby::followed, source, target);
    change.put(target);
  }
  return change;
}

void remove_keyspace(model::Directory& directory, const model::KeyspaceRecord& keyspace,
                     DirectoryChange& change) {
  change.set_frees_space();
  change.remove(keyspace.id);
  if (note_dropped(keyspace, directory.stores)) {
    change.put(directory.stores);
  }
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == keyspace.id) {
      change.remove(shard.id);
    }
  }
}

void remove_hidden_keyspaces(model::Directory& directory, std::uint32_t database,
                             DirectoryChange& change) {
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (is_hidden(keyspace) && database_of(keyspace) == database) {
      remove_keyspace(directory, keyspace, change);
    }
  }
}

void remove_database(model::Directory& directory, const model::KeyspaceRecord& keyspace,
                     DirectoryChange& change) {
  remove_keyspace(directory, keyspace, change);
  remove_hidden_keyspaces(directory, keyspace.database, change);
  if (const model::CacheId cache = model::cache_id_of(keyspace);
      model::is_partitioned(cache.keyspace) &&
      model::cache_record_of(directory, cache).version != 0) {
    change.remove(cache);
  }
}

}  // namespace ostraka::cluster
