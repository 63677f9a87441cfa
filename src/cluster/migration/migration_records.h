// The directory's view of a migration: who its source and target are, and the changes of the
// records at its end (docs/design/0020).
//
// The record that has the database's name and number carries the migration's progress. It is the
// source's record, or the target's record if the source is the meta shard. Threads: pure functions.
#pragma once

#include "cluster/directory/directory_access.h"
#include "model/directory.h"

#include <cstdint>

namespace ostraka::cluster {

[[nodiscard]] inline bool is_source(model::MigrationPhase phase) {
  return phase == model::MigrationPhase::emptying || phase == model::MigrationPhase::handing_back;
}
// The cutover: gateways hold client commands.
[[nodiscard]] inline bool is_switching(model::MigrationPhase phase) {
  return phase == model::MigrationPhase::taking_over ||
         phase == model::MigrationPhase::handing_back;
}
// Whether the keyspace is being copied into another keyspace, or replaced by it.
[[nodiscard]] inline bool is_converting(const model::KeyspaceRecord& keyspace) {
  return !keyspace.succession.target.is_none();
}

// The migration will not switch, and only has to open the source's fences.
[[nodiscard]] bool is_cancelled(const model::KeyspaceRecord& keyspace);

// Null if there is none.
[[nodiscard]] const model::KeyspaceRecord* record_with_id(const model::Directory& directory,
                                                          model::KeyspaceId keyspace);
// The record that carries the progress of the migration in which the keyspace takes part, or null.
[[nodiscard]] const model::KeyspaceRecord* migration_of(const model::Directory& directory,
                                                        const model::KeyspaceRecord& keyspace);

// The keyspace is the target of a cancelled migration, and is dropped when the cancellation ends.
[[nodiscard]] bool is_abandoned_target(const model::Directory& directory,
                                       const model::KeyspaceRecord& keyspace);

// Succession::closed_at of such a target that is kept after its source was replaced.
inline constexpr std::int64_t kNeverServed = -1;

// Makes `keyspace` a hidden keyspace of the database that `owner` serves. Its name gets a character
// that the name of no other keyspace has.
[[nodiscard]] model::KeyspaceRecord hidden_for(const model::KeyspaceRecord& owner,
                                               model::KeyspaceRecord keyspace,
                                               model::MigrationPhase phase);

// Hides the source, and gives its name and number to the target unless that is the meta shard.
[[nodiscard]] DirectoryChange switch_to_target(const model::Directory& directory,
                                               const model::KeyspaceRecord& source,
                                               std::int64_t timestamp, bool is_replacement);

// The record of a migration that is cancelled. A closed source needs cluster version 7.
[[nodiscard]] model::KeyspaceRecord as_cancelled(model::KeyspaceRecord keyspace);
// Removes the target of a copy, or gives a replacement its former name again. It does nothing if
// that was done before, and it updates `directory`.
void release_target(model::Directory& directory, const model::KeyspaceRecord& source,
                    DirectoryChange& change);

// Removes the keyspace and its shards, and lets the collector delete its tables. It updates
// `directory.stores`, so that one change can remove several keyspaces.
void remove_keyspace(model::Directory& directory, const model::KeyspaceRecord& keyspace,
                     DirectoryChange& change);
// Removes the hidden keyspaces of the database.
void remove_hidden_keyspaces(model::Directory& directory, std::uint32_t database,
                             DirectoryChange& change);
// Removes a keyspace that clients can select, with its hidden keyspaces and its size limit. A
// keyspace that was about to replace it stays.
void remove_database(model::Directory& directory, const model::KeyspaceRecord& keyspace,
                     DirectoryChange& change);

}  // namespace ostraka::cluster
