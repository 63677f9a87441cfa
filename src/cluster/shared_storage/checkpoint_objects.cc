#include "cluster/shared_storage/checkpoint_objects.h"

#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/table_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kCheckpointsOfShardMax = 3;

struct ListedCheckpoint {
  FoundCheckpoint found;  // without content
  std::uint64_t bytes = 0;
};

// An earlier URL may be gone for good, so its failure is not an outage of the store.
bool may_fail(const model::ObjectStoreRecord& store, const std::string& url) {
  return url != store.url;
}

// The newest is first.
base::Result<std::vector<ListedCheckpoint>> list_checkpoints(tables::TableCache& cache,
                                                             const model::ObjectStoreRecord& store,
                                                             model::KeyspaceId keyspace,
                                                             const std::string& prefix) {
  const std::vector<model::ObjectStoreRecord> places = places_of(store);
  std::vector<ListedCheckpoint> listed;
  std::set<CheckpointName> seen;  // a folder may have been copied to the present location
  for (const model::ObjectStoreRecord& place : places) {
    const tables::Location location = checkpoint_location_of(place, keyspace);
    const auto objects = list_folder(cache, {location.url, location.folder + prefix});
    if (!objects.has_value() && may_fail(store, place.url)) {
      continue;
    }
    OSTRAKA_TRY(objects);
    // A store that moves keeps the name of its folder.
    const auto generation = static_cast<std::size_t>(
        std::ranges::find(places, place.folder, &model::ObjectStoreRecord::folder) -
        places.begin());
    for (const auto& [rest, bytes] : *objects) {
      if (const auto name = parse_checkpoint_name(prefix + rest);
          name.has_value() && seen.insert(*name).second) {
        listed.push_back({{.name = *name, .location = location, .generation = generation}, bytes});
      }
    }
  }
  std::ranges::sort(listed, [](const ListedCheckpoint& a, const ListedCheckpoint& b) {
    return is_newer(a.found, b.found);
  });
  return listed;
}

// None if the checkpoint is to be ignored.
base::Result<std::optional<Checkpoint>> read_listed(tables::TableCache& cache,
                                                    const model::ObjectStoreRecord& store,
                                                    const ListedCheckpoint& listed) {
  const auto& [url, folder] = listed.found.location;
  base::Result<Checkpoint> read =
      read_checkpoint(cache, url, {folder + name_of(listed.found.name), listed.bytes});
  if (!read.has_value() && read.error().code == base::ErrorCode::object_damaged) {
    return std::nullopt;
  }
  OSTRAKA_TRY(read);
  const CheckpointName& name = listed.found.name;
  if (read->shard != name.shard || read->bounds.epoch != name.epoch || read->index != name.index ||
      codec::state_of(store).lineage.ancestry_of(read->store.lineage.present()) ==
          model::Ancestry::diverged) {
    return std::nullopt;
  }
  return *std::move(read);
}

base::Result<TableSizes> tables_on_route(tables::TableCache& cache,
                                         const model::ObjectStoreRecord& store,
                                         model::KeyspaceId keyspace) {
  // The sources come first, because tables are copied from them.
  TableSizes present;
  const tables::TableCache::Route route = route_of(store, keyspace);
  for (auto location = route.rbegin(); location != route.rend(); ++location) {
    base::Result<TableSizes> listed = list_tables(cache, *location);
    if (listed.has_value()) {
      present.merge(*listed);
    } else if (!may_fail(store, location->url)) {
      return listed;
    }
  }
  return present;
}

}  // namespace

tables::Location checkpoint_location_of(const model::ObjectStoreRecord& store,
                                        model::KeyspaceId keyspace) {
  return {.url = store.url,
          .folder = fmt::format("{}checkpoints/{}/", store.folder, keyspace.value())};
}

std::vector<model::ObjectStoreRecord> places_of(const model::ObjectStoreRecord& store) {
  std::vector<model::ObjectStoreRecord> places{{.url = store.url, .folder = store.folder}};
  for (const codec::StoreState state = codec::state_of(store); const auto& source : state.sources) {
    places.push_back({.url = source.url, .folder = source.folder});
  }
  return places;
}

base::Status put_checkpoint(tables::TableCache& cache, const tables::Location& location,
                            const Checkpoint& checkpoint, std::uint64_t random) {
  const CheckpointName name{
      .epoch = checkpoint.bounds.epoch,
      .shard = checkpoint.shard,
      .index = checkpoint.index,
      .taken_ms = static_cast<std::uint64_t>(checkpoint.taken.as_milliseconds()),
      .random = random};
  const std::string encoded = encode(checkpoint);
  if (encoded.size() > kCheckpointBytesMax) {
    return base::fail(base::ErrorCode::too_large, "the shard's locks and stored replies");
  }
  return cache.store(location.url).put(location.folder + name_of(name), encoded);
}

base::Result<port::ObjectSizes> list_folder(tables::TableCache& cache,
                                            const tables::Location& location) {
  port::ObjectSizes found;
  std::string token;
  for (std::size_t pages = 0; pages == 0 || !token.empty(); ++pages) {
    if (std::max(found.size(), pages) > port::kListedObjectsMax) {
      return base::fail(base::ErrorCode::too_large,
                        fmt::format("{}/{} has more than {} objects", location.url, location.folder,
                                    port::kListedObjectsMax));
    }
    OSTRAKA_ASSIGN(port::ObjectPage page, cache.store(location.url).list(location.folder, token));
    for (const port::ObjectInfo& object : page.objects) {
      found[object.key.substr(location.folder.size())] = object.bytes;
    }
    token = std::move(page.next);
  }
  return found;
}

base::Result<Checkpoint> read_checkpoint(tables::TableCache& cache, const std::string& url,
                                         const port::ObjectInfo& object) {
  const auto read = [&]() -> base::Result<Checkpoint> {
    if (object.bytes == 0 || object.bytes > kCheckpointBytesMax) {
      return base::fail(base::ErrorCode::object_damaged, "checkpoint: impossible size");
    }
    OSTRAKA_ASSIGN(const std::string stored,
                   cache.store(url).get(object.key, {.bytes = object.bytes}));
    return decode_checkpoint(stored);
  };
  base::Result<Checkpoint> checkpoint = read();
  // A bit may have flipped in transit.
  if (!checkpoint.has_value() && checkpoint.error().code == base::ErrorCode::object_damaged) {
    checkpoint = read();
  }
  return checkpoint;
}

base::Result<std::vector<Checkpoint>> checkpoints_of_shard(tables::TableCache& cache,
                                                           const model::ObjectStoreRecord& store,
                                                           model::KeyspaceId keyspace,
                                                           model::ShardId shard) {
  OSTRAKA_ASSIGN(const std::vector<ListedCheckpoint> listed,
                 list_checkpoints(cache, store, keyspace, fmt::format("{}-", shard.value())));
  std::vector<Checkpoint> checkpoints;
  for (std::size_t i = 0; i < listed.size() && checkpoints.size() < kCheckpointsOfShardMax; ++i) {
    OSTRAKA_ASSIGN(std::optional<Checkpoint> read, read_listed(cache, store, listed[i]));
    if (read.has_value()) {
      checkpoints.push_back(*std::move(read));
    }
  }
  return checkpoints;
}

// The tables are listed last, because they were uploaded before their checkpoints.
base::Result<KeyspaceCheckpoints> checkpoints_of_keyspace(tables::TableCache& cache,
                                                          const model::ObjectStoreRecord& store,
                                                          model::KeyspaceId keyspace) {
  OSTRAKA_ASSIGN(std::vector<ListedCheckpoint> listed,
                 list_checkpoints(cache, store, keyspace, ""));
  OSTRAKA_ASSIGN(const TableSizes present,
                 listed.empty() ? TableSizes() : tables_on_route(cache, store, keyspace));
  KeyspaceCheckpoints result;
  // A shard's bounds are the same throughout an epoch, so its older checkpoints need not be read.
  std::set<std::tuple<std::size_t, model::ShardId, model::Epoch>> complete;
  for (ListedCheckpoint& each : listed) {
    FoundCheckpoint& found = each.found;
    if (found.location == checkpoint_location_of(store, keyspace)) {
      result.own.insert(found.name);
    }
    const std::tuple range(found.generation, found.name.shard, found.name.epoch);
    if (complete.contains(range)) {
      continue;
    }
    OSTRAKA_ASSIGN(std::optional<Checkpoint> read, read_listed(cache, store, each));
    if (!read.has_value() || read->bounds.keyspace != keyspace) {
      continue;
    }
    found.content = *std::move(read);
    found.content.rows = kv::CheckpointRows();
    const auto missing = std::ranges::find_if_not(
        found.content.tables, [&present](const auto& table) { return present.contains(table); });
    if (missing == found.content.tables.end()) {
      complete.insert(range);
    } else {
      found.missing_table = *missing;
    }
    result.found.push_back(std::move(found));
  }
  return result;
}

base::Status remove_checkpoints(tables::TableCache& cache, const tables::Location& location,
                                const std::set<CheckpointName>& names) {
  for (const CheckpointName& name : names) {
    OSTRAKA_TRY(cache.store(location.url).remove(location.folder + name_of(name)));
  }
  return {};
}

}  // namespace ostraka::cluster
