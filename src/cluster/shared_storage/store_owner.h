// The owner record of a store's folder. A cluster that attaches the folder writes it, and the
// cluster that created the folder deletes nothing there while it exists.
//
// Threads: any; all functions block. Errors: those of tables::StoreClient.
#pragma once

#include "base/result.h"
#include "model/object_stores.h"
#include "storage/tables/table_cache.h"

#include <optional>
#include <string>

namespace ostraka::cluster {

// The folder of the cluster that has attached this one; none if no cluster has.
[[nodiscard]] base::Result<std::optional<std::string>> read_owner(
    tables::TableCache& cache, const model::ObjectStoreRecord& store);
[[nodiscard]] base::Status write_owner(tables::TableCache& cache,
                                       const model::ObjectStoreRecord& store,
                                       const std::string& owner_folder);
[[nodiscard]] base::Status remove_owner(tables::TableCache& cache,
                                        const model::ObjectStoreRecord& store);

}  // namespace ostraka::cluster
