// Lists, copies and deletes the tables in a keyspace's folder. Objects with other names stay.
//
// Threads: any; all functions block. Errors: those of tables::StoreClient.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/object_stores.h"
#include "storage/tables/table_cache.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace ostraka::cluster {

// Does not block.
[[nodiscard]] tables::TableCache::Route route_of(const model::ObjectStoreRecord& store,
                                                 model::KeyspaceId keyspace);

using TableSizes = std::map<tables::TableId, std::uint64_t>;
// Stops after about port::kListedObjectsMax tables.
[[nodiscard]] base::Result<TableSizes> list_tables(tables::TableCache& cache,
                                                   const tables::Location& location);

struct CopiedTables {
  std::size_t missing = 0;  // before the copy
  std::size_t copied = 0;
};
// Copies some of the needed tables that the route's first location lacks from its other locations.
[[nodiscard]] base::Result<CopiedTables> copy_missing_tables(tables::TableCache& cache,
                                                             const tables::TableCache::Route& route,
                                                             std::set<tables::TableId> needed);

struct UnusedTables {
  tables::Location location;
  std::vector<tables::TableId> tables = {};
  base::Duration elapsed = {};  // since the previous round, which found them unused too
  base::Duration grace = {};
};
// Adds `elapsed` to the times in the store, and deletes the tables that have reached `grace`.
// Returns their number. The times are sums of monotonic intervals, so neither a wrong clock nor the
// time for which a cluster was stopped shortens a grace period.
[[nodiscard]] base::Result<std::uint64_t> delete_after_grace(tables::TableCache& cache,
                                                             const UnusedTables& unused);

}  // namespace ostraka::cluster
