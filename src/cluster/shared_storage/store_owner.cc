#include "cluster/shared_storage/store_owner.h"

#include "cluster/shared_storage/checkpoint_objects.h"

#include <algorithm>

namespace ostraka::cluster {
namespace {

constexpr std::uint64_t kOwnerBytesMax = 100;

std::string owner_key_of(const model::ObjectStoreRecord& store) { return store.folder + "OWNER"; }

}  // namespace

// With a listing, because the read of a missing object counts as a failure.
base::Result<std::optional<std::string>> read_owner(tables::TableCache& cache,
                                                    const model::ObjectStoreRecord& store) {
  OSTRAKA_ASSIGN(const port::ObjectSizes listed,
                 list_folder(cache, {store.url, owner_key_of(store)}));
  const auto record = listed.find("");
  if (record == listed.end()) {
    return std::nullopt;
  }
  if (record->second == 0) {
    return std::string();
  }
  return cache.store(store.url).get(owner_key_of(store),
                                    {.bytes = std::min(record->second, kOwnerBytesMax)});
}

base::Status write_owner(tables::TableCache& cache, const model::ObjectStoreRecord& store,
                         const std::string& owner_folder) {
  return cache.store(store.url).put(owner_key_of(store), owner_folder);
}

base::Status remove_owner(tables::TableCache& cache, const model::ObjectStoreRecord& store) {
  return cache.store(store.url).remove(owner_key_of(store));
}

}  // namespace ostraka::cluster
