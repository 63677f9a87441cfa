// Writes, lists and reads the checkpoints in a store.
//
// Readers search the store's own folder and its sources. They ignore checkpoints that are damaged,
// and those of a history that the store's lineage does not contain.
//
// Threads: any; the functions with a cache block. Errors: those of tables::StoreClient;
// format_unknown; too_large.
#pragma once

#include "base/result.h"
#include "cluster/shared_storage/checkpoint.h"
#include "cluster/shared_storage/checkpoint_cover.h"
#include "model/object_stores.h"
#include "storage/tables/table_cache.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

[[nodiscard]] tables::Location checkpoint_location_of(const model::ObjectStoreRecord& store,
                                                      model::KeyspaceId keyspace);
// The present location and then the sources, each as a store without state.
[[nodiscard]] std::vector<model::ObjectStoreRecord> places_of(
    const model::ObjectStoreRecord& store);

[[nodiscard]] base::Status put_checkpoint(tables::TableCache& cache,
                                          const tables::Location& location,
                                          const Checkpoint& checkpoint, std::uint64_t random);
// The objects below the location's folder, by the rest of their keys.
[[nodiscard]] base::Result<port::ObjectSizes> list_folder(tables::TableCache& cache,
                                                          const tables::Location& location);
// Errors also: object_damaged.
[[nodiscard]] base::Result<Checkpoint> read_checkpoint(tables::TableCache& cache,
                                                       const std::string& url,
                                                       const port::ObjectInfo& object);

// The newest is first, and there are at most three. Their tables may be missing.
[[nodiscard]] base::Result<std::vector<Checkpoint>> checkpoints_of_shard(
    tables::TableCache& cache, const model::ObjectStoreRecord& store, model::KeyspaceId keyspace,
    model::ShardId shard);

struct KeyspaceCheckpoints {
  // All that a cover may need, without their rows.
  std::vector<FoundCheckpoint> found = {};
  std::set<CheckpointName> own = {};  // every name at the store's present location
};
[[nodiscard]] base::Result<KeyspaceCheckpoints> checkpoints_of_keyspace(
    tables::TableCache& cache, const model::ObjectStoreRecord& store, model::KeyspaceId keyspace);

[[nodiscard]] base::Status remove_checkpoints(tables::TableCache& cache,
                                              const tables::Location& location,
                                              const std::set<CheckpointName>& names);

}  // namespace ostraka::cluster
