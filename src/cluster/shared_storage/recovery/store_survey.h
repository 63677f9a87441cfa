// Finds out what a cluster has left in a store, for `store attach`. It changes nothing there.
//
// Threads: any; the functions block. Errors: not_found and invalid_argument, which name the remedy;
// those of checkpoint_objects.h.
#pragma once

#include "base/result.h"
#include "cluster/shared_storage/checkpoint_objects.h"
#include "model/object_stores.h"

#include <map>
#include <string>

namespace ostraka::cluster {

struct StoreSurvey {
  model::ObjectStoreRecord store = {};  // as the cluster last recorded it, but at the given URL
  std::map<model::KeyspaceId, KeyspaceCheckpoints> keyspaces = {};
};

// An empty `folder` selects the only one that has checkpoints and no successor.
[[nodiscard]] base::Result<StoreSurvey> survey_store(tables::TableCache& cache,
                                                     const tables::Location& location);

}  // namespace ostraka::cluster
