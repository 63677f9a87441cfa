// Finds out whether a copy of this cluster, or a later state of it, has used a store's folder.
//
// The directory has a lineage for each store. The leader of the meta shard commits a point of it,
// and then creates an object that is named after the point. A history removes only points that it
// contains, so once two histories have written, each finds a point of the other until an operator
// decides. Design: docs/design/0054.
//
// Threads: one reactor. Call only on the leader of the meta shard.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "model/lineage.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::cluster {

// Commits `edit` of the store's record, unless the store is no longer at the location of `known`.
// It makes one attempt.
port::Task<base::Status> change_store(DirectoryAccess* directory, model::ObjectStoreRecord known,
                                      std::function<void(model::ObjectStoreRecord&)> edit);
// Blocking. Removes the points of all histories; those that still run write theirs again.
[[nodiscard]] base::Status forget_histories(tables::TableCache& cache,
                                            const model::ObjectStoreRecord& store);

class StoreHistory {
 public:
  explicit StoreHistory(SharedStorageParts& parts) : parts_(parts) {}

  // In a forked cluster, gives each store a folder of its own.
  void tick(const model::Directory& directory);
  void stop() { forking_.cancel(); }
  // Succeeds if the folder shows no other history, and leaves this cluster's point there in either
  // case. Errors: history_diverged; those of the store and the directory.
  port::Task<base::Status> check(model::ObjectStoreRecord store);
  // The folder's tables have changed, so an older copy of the cluster must find a newer point.
  void note_change(const model::ObjectStoreRecord& store) {
    by_folder_[store.folder].has_changed = true;
  }
  // As of the last check.
  [[nodiscard]] bool has_diverged(const model::ObjectStoreRecord& store) const;
  void forget() { by_folder_.clear(); }

 private:
  using Points = std::vector<model::LineagePoint>;
  struct Known {
    model::TimelineId timeline;  // that this leader has started
    base::Instant advance_at;
    bool has_changed = false;
    bool has_diverged = false;
  };

  port::Task<base::Status> move_to_own_folder(model::ObjectStoreRecord store);
  port::Task<base::Status> publish(model::ObjectStoreRecord store, Points replaced);

  SharedStorageParts& parts_;
  std::map<std::string, Known> by_folder_;
  base::Instant fork_at_;
  port::TaskGroup forking_{parts_.executor};  // prepares the new folders
};

}  // namespace ostraka::cluster
