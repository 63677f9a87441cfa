#include "cluster/shared_storage/table_objects.h"

#include "cluster/shared_storage/store_definition.h"
#include "codec/cluster/store_state.h"
#include "storage/tables/garbage.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

namespace ostraka::cluster {
namespace {

// About 1 GB. A stopping node waits for the job.
constexpr std::size_t kTablesCopiedAtOnce = 64;
// Enough for the tables of one listing.
constexpr std::uint64_t kUnusedTimesBytesMax = std::uint64_t{64} << 20;

base::Result<tables::UnusedTimes> read_unused_times(tables::StoreClient& store,
                                                    const std::string& key) {
  OSTRAKA_ASSIGN(const auto objects, store.open());
  OSTRAKA_ASSIGN(port::ObjectSizes sizes, port::list_objects(*objects, key));
  if (sizes[key] == 0 || sizes[key] > kUnusedTimesBytesMax) {
    return tables::UnusedTimes();
  }
  OSTRAKA_ASSIGN(const std::string stored, store.get(key, {.bytes = sizes[key]}));
  return tables::decode_unused_times(stored);
}

}  // namespace

tables::TableCache::Route route_of(const model::ObjectStoreRecord& store,
                                   model::KeyspaceId keyspace) {
  tables::TableCache::Route route{location_of(store, keyspace)};
  const codec::StoreState state = codec::state_of(store);
  for (const codec::StoreState::Source& source : state.sources) {
    route.push_back(location_of({.url = source.url, .folder = source.folder}, keyspace));
  }
  return route;
}

base::Result<TableSizes> list_tables(tables::TableCache& cache, const tables::Location& location) {
  TableSizes found;
  std::string token;
  for (std::size_t pages = 0; pages == 0 || !token.empty(); ++pages) {
    if (std::max(found.size(), pages) > port::kListedObjectsMax) {
      break;  // a later round gets further
    }
    OSTRAKA_ASSIGN(port::ObjectPage page, cache.store(location.url).list(location.folder, token));
    for (const port::ObjectInfo& object : page.objects) {
      if (const auto table = tables::parse_table_name(object.key.substr(location.folder.size()))) {
        found[*table] = object.bytes;
      }
    }
    token = std::move(page.next);
  }
  return found;
}

base::Result<CopiedTables> copy_missing_tables(tables::TableCache& cache,
                                               const tables::TableCache::Route& route,
                                               std::set<tables::TableId> needed) {
  const tables::Location& target = route.front();
  OSTRAKA_ASSIGN(const TableSizes present, list_tables(cache, target));
  std::erase_if(needed, [&present](const auto& table) { return present.contains(table); });
  CopiedTables result{.missing = needed.size()};
  for (const tables::Location& source : std::span(route).subspan(1)) {
    tables::StoreClient& store = cache.store(source.url);
    const TableSizes offered =
        needed.empty() ? TableSizes() : list_tables(cache, source).value_or(TableSizes());
    for (const auto& [table, bytes] : offered) {
      const std::string key = source.folder + name_of(table);
      // A table that cannot be read must not keep the others from being copied.
      if (result.copied == kTablesCopiedAtOnce || !needed.contains(table) || bytes == 0 ||
          !store.probe(key).has_value()) {
        continue;
      }
      OSTRAKA_ASSIGN(const std::string data, store.get(key, {.bytes = bytes}));
      OSTRAKA_TRY(cache.store(target.url).put(target.folder + name_of(table), data));
      needed.erase(table);
      ++result.copied;
    }
  }
  return result;
}

base::Result<std::uint64_t> delete_after_grace(tables::TableCache& cache,
                                               const UnusedTables& unused) {
  tables::StoreClient& store = cache.store(unused.location.url);
  const std::string key = unused.location.folder + "UNUSED";
  OSTRAKA_ASSIGN(tables::UnusedTimes before, read_unused_times(store, key));
  tables::UnusedTimes kept;
  bool is_failing = false;
  for (const tables::TableId& table : unused.tables) {
    const std::uint64_t ms =
        before[table] + static_cast<std::uint64_t>(unused.elapsed.as_milliseconds());
    const bool is_due = std::cmp_greater_equal(ms, unused.grace.as_milliseconds());
    is_failing = is_failing ||
                 (is_due && !store.remove(unused.location.folder + name_of(table)).has_value());
    if (!is_due || is_failing) {
      kept[table] = ms;
    }
  }
  OSTRAKA_TRY(kept.empty() ? store.remove(key) : store.put(key, tables::encode_unused_times(kept)));
  return unused.tables.size() - kept.size();
}

}  // namespace ostraka::cluster
