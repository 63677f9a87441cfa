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

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::cluster {

using OnStoreDone = std::move_only_function<void(base::Status)>;

// Commits `edit` of the store's record, unless the store is no longer at the location of `known`.
void change_store(const SharedStorageParts& parts, const model::ObjectStoreRecord& known,
                  std::function<void(model::ObjectStoreRecord&)> edit, OnStoreDone on_done);
// Blocking. Removes the points of all histories; those that still run write theirs again.
[[nodiscard]] base::Status forget_histories(tables::TableCache& cache,
                                            const model::ObjectStoreRecord& store);

class StoreHistory {
 public:
  explicit StoreHistory(SharedStorageParts& parts) : parts_(parts) {}

  // In a forked cluster, gives each store a folder of its own.
  void tick(const model::Directory& directory);
  // Succeeds if the folder shows no other history, and leaves this cluster's point there in either
  // case. Errors: history_diverged; those of the store and the directory.
  void check(const model::ObjectStoreRecord& store, OnStoreDone on_done);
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

  void compare(const model::ObjectStoreRecord& store, Points points, OnStoreDone on_done);
  void publish(const model::ObjectStoreRecord& store, Points replaced, OnStoreDone on_done);

  SharedStorageParts& parts_;
  std::map<std::string, Known> by_folder_;
  base::Instant fork_at_;
  std::size_t forking_ = 0;  // stores whose new folder is being prepared
};

}  // namespace ostraka::cluster
