// A restore resumes after the keys that it has written. If its databases may have lost keys, it
// must start again instead. Threads: pure functions.
#pragma once

#include "cluster/directory/directory_access.h"
#include "model/directory.h"

#include <cstdint>

namespace ostraka::cluster {

// In SettingsRecord::restoring. No database has this number.
inline constexpr std::uint32_t kRestoreHasLostKeys = 65'536;

[[nodiscard]] bool is_being_restored(const model::Directory& directory, model::KeyspaceId keyspace);
// Does nothing without an unfinished restore.
void note_lost_restore(model::Directory& directory, DirectoryChange& change);

}  // namespace ostraka::cluster
