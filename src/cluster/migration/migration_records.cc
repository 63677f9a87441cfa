#include "cluster/migration/migration_records.h"

#include "base/assert.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/shared_storage/store_definition.h"
#include "codec/cluster/migration_fence.h"
#include "model/cache_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

codec::MigrationProgress stored_progress_of(const model::KeyspaceRecord& keyspace) {
  return codec::decode_progress(keyspace.progress).value_or(codec::MigrationProgress());
}

// While it is hidden, a replacement has its former name before the '~'. That name and its number
// may have been taken meanwhile.
void restore_replacement(const model::Directory& directory, const model::KeyspaceRecord& source,
                         model::KeyspaceRecord& target) {
  const auto is_taken = [&directory](const auto& value, auto member) {
    return std::ranges::find(directory.keyspaces, value, member) != directory.keyspaces.end();
  };
  model::KeyspaceRecord own = as_served(target);
  if (own.name == source.name) {
    target.phase = model::MigrationPhase::replaced;  // it was an earlier content of the database
    return;
  }
  while (is_taken(own.name, &model::KeyspaceRecord::name)) {
    own.name += fmt::format("-{}", own.id.value());
  }
  own.database = stored_progress_of(source).replacement_database;
  own.database = is_taken(own.database, &model::KeyspaceRecord::database) ? 0 : own.database;
  own.succession.origin = {};
  if (assign_database(directory, own).has_value()) {
    target = std::move(own);
  } else {
    target.phase = model::MigrationPhase::replaced;
  }
}

}  // namespace

bool is_cancelled(const model::KeyspaceRecord& keyspace) {
  return is_migrating(keyspace) && !is_switching(keyspace.phase) &&
         stored_progress_of(keyspace).is_rolled_back;
}

const model::KeyspaceRecord* record_with_id(const model::Directory& directory,
                                            model::KeyspaceId keyspace) {
  const auto found = std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id);
  return found == directory.keyspaces.end() ? nullptr : &*found;
}

const model::KeyspaceRecord* migration_of(const model::Directory& directory,
                                          const model::KeyspaceRecord& keyspace) {
  const auto owner = std::ranges::find(directory.keyspaces, database_of(keyspace),
                                       &model::KeyspaceRecord::database);
  return is_migrating(keyspace) && owner != directory.keyspaces.end() ? &*owner : nullptr;
}

bool is_abandoned_target(const model::Directory& directory, const model::KeyspaceRecord& keyspace) {
  const model::KeyspaceRecord* const owner = migration_of(directory, keyspace);
  return owner != nullptr && is_cancelled(*owner) && !is_source(keyspace.phase);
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

model::KeyspaceRecord as_cancelled(model::KeyspaceRecord keyspace) {
  const codec::MigrationProgress progress = stored_progress_of(keyspace);
  keyspace.phase =
      is_source(keyspace.phase) ? model::MigrationPhase::emptying : model::MigrationPhase::filling;
  keyspace.progress =
      codec::encode_progress({.is_rolled_back = true,
                              .is_replacement = progress.is_replacement,
                              .replacement_database = progress.replacement_database});
  return keyspace;
}

void release_target(model::Directory& directory, const model::KeyspaceRecord& source,
                    DirectoryChange& change) {
  const auto target =
      std::ranges::find(directory.keyspaces, source.succession.target, &model::KeyspaceRecord::id);
  if (target == directory.keyspaces.end() || !is_migrating(*target) ||
      database_of(*target) != source.database) {
    return;
  }
  if (stored_progress_of(source).is_replacement) {
    restore_replacement(directory, source, *target);
    change.put(*target);
  } else {
    remove_keyspace(directory, *target, change);
  }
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
  const model::KeyspaceRecord* const target = record_with_id(directory, keyspace.succession.target);
  if (target != nullptr && as_served(*target).name != keyspace.name) {
    release_target(directory, keyspace, change);
  }
  remove_keyspace(directory, keyspace, change);
  remove_hidden_keyspaces(directory, keyspace.database, change);
  if (const model::CacheId cache = model::cache_id_of(keyspace);
      model::is_partitioned(cache.keyspace) &&
      model::cache_record_of(directory, cache).version != 0) {
    change.remove(cache);
  }
}

}  // namespace ostraka::cluster
