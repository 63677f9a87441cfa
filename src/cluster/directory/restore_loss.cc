#include "cluster/directory/restore_loss.h"

#include "cluster/directory/keyspace_definition.h"

#include <algorithm>
#include <vector>

namespace ostraka::cluster {

static_assert(kRestoreHasLostKeys > kDatabaseMax);

bool is_being_restored(const model::Directory& directory, model::KeyspaceId keyspace) {
  const auto record = std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id);
  return record != directory.keyspaces.end() && !is_hidden(*record) &&
         std::ranges::binary_search(directory.settings.restoring, record->database);
}

void note_lost_restore(model::Directory& directory, DirectoryChange& change) {
  std::vector<std::uint32_t>& closed = directory.settings.restoring;
  if (!closed.empty() && !std::ranges::binary_search(closed, kRestoreHasLostKeys)) {
    closed.insert(std::ranges::lower_bound(closed, kRestoreHasLostKeys), kRestoreHasLostKeys);
    change.put(directory.settings);
  }
}

}  // namespace ostraka::cluster
