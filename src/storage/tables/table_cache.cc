#include "storage/tables/table_cache.h"

#include "port/engine_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace ostraka::tables {
namespace {

constexpr std::size_t kFailedBlocksMax = 1024;

std::string object_key_of(const Location& location, const TableId& table) {
  return location.folder + name_of(table);
}

// "/17/" for "ostraka-…/17/". It stays the same when a store moves.
std::string keyspace_part_of(const std::string& folder) {
  return folder.substr(std::min(folder.find('/'), folder.size()));
}

void add_tables(const Manifest& manifest, std::set<TableId>& tables) {
  for (const Run& run : manifest.runs) {
    for (const TableRef& ref : run) {
      tables.insert(ref.table);
    }
  }
}

}  // namespace

TableCache::TableCache(port::FileSystem& files, OpenStore open_store, const Options& options)
    : options_(options),
      open_store_(std::move(open_store)),
      memory_(options.memory_cache_bytes),
      disk_(files, options.disk_cache_bytes) {}

StoreClient& TableCache::store(const std::string& url) {
  const std::scoped_lock lock(mutex_);
  return stores_.try_emplace(url, url, open_store_).first->second;
}

void TableCache::set_routes(const std::vector<Route>& routes) {
  const std::scoped_lock lock(mutex_);
  routes_.clear();
  for (const Route& route : routes) {
    routes_[keyspace_part_of(route.front().folder)] = route;
  }
}

TableCache::Route TableCache::route_of(const Location& location) const {
  const std::scoped_lock lock(mutex_);
  const auto route = routes_.find(keyspace_part_of(location.folder));
  return route == routes_.end() ? Route{location} : route->second;
}

// An earlier URL may be gone for good, so its failure is not an outage of the store.
base::Result<std::string> TableCache::get(const Route& route, const TableId& table,
                                          const BlockHandle& part) {
  base::Result<std::string> bytes;
  for (const Location& location : route) {
    auto found = store(location.url).get(object_key_of(location, table), part);
    if (found.has_value() || location.url == route.front().url) {
      bytes = std::move(found);
    } else if (found.error().code != base::ErrorCode::object_damaged) {
      bytes.error().context += ", and the store's earlier URL fails: " + found.error().context;
    }
    if (bytes.has_value() || bytes.error().code != base::ErrorCode::object_damaged) {
      break;
    }
  }
  return bytes;
}

base::Result<std::shared_ptr<const Block>> TableCache::read(BlockRequest request) {
  if (!port::EngineCache::is_memory_only()) {
    if (const Blocks blocks = fetch_from_disk(request); !blocks.empty()) {
      return blocks.front();
    }
    if (AllowStoreWaits::is_allowed()) {
      OSTRAKA_ASSIGN(const Blocks blocks, fetch_from_store(request));
      return blocks.front();
    }
  }
  port::EngineMisses* const misses = port::EngineCache::table_misses();
  if (misses == nullptr) {
    return std::unexpected(last_error_of(request));
  }
  if (misses->size() < port::kEngineMissesMax) {
    misses->push_back({.kind = port::EngineMiss::Kind::table_block,
                       .lower = fmt::format("{}@{}", name_of(request.table), request.id().offset),
                       .snapshot = std::make_shared<const BlockRequest>(std::move(request))});
  }
  return base::fail(base::ErrorCode::not_in_memory);
}

// Why the fetch of this block failed, if there was one. Its request may have begun at an earlier
// block.
base::Error TableCache::last_error_of(const BlockRequest& request) {
  if (auto outage = store(route_of(request.location).front().url).status().read_error;
      outage.has_value()) {
    return *std::move(outage);
  }
  const std::scoped_lock lock(mutex_);
  if (auto after = failed_.upper_bound(request.id());
      after != failed_.begin() && std::prev(after)->first.table == request.table) {
    return std::prev(after)->second;
  }
  return {base::ErrorCode::busy,
          "the command's data did not stay in the caches; see --store-cache-mb"};
}

Blocks TableCache::read_disk(const BlockRequest& request) {
  Blocks blocks;
  for (std::size_t i = 0; i < request.blocks.size(); ++i) {
    const std::optional<std::string> stored = disk_.read(request.id(i));
    if (!stored.has_value()) {
      break;
    }
    ++disk_reads_;
    auto block = Block::parse(request.id(i), request.kind, *stored);
    if (!block.has_value()) {
      disk_.forget(request.id(i));
      break;
    }
    blocks.push_back(*std::move(block));
  }
  return blocks;
}

// Damage in the read-ahead does not fail a read that may not need those blocks.
base::Result<Blocks> TableCache::request_blocks(const BlockRequest& request, bool fills_disk) {
  const Route route = route_of(request.location);
  const std::string key = object_key_of(route.front(), request.table);
  const std::uint64_t begin = request.blocks.front().offset;
  const std::uint64_t end = request.blocks.back().offset + request.blocks.back().bytes;
  OSTRAKA_ASSIGN(const std::string bytes,
                 get(route, request.table, {.offset = begin, .bytes = end - begin}));
  Blocks blocks;
  for (std::size_t i = 0; i < request.blocks.size(); ++i) {
    const base::ByteView stored =
        base::ByteView(bytes).substr(request.blocks[i].offset - begin, request.blocks[i].bytes);
    auto block = Block::parse(request.id(i), request.kind, stored);
    if (!block.has_value() && i == 0) {
      return base::fail(block.error().code,
                        fmt::format("the block at byte {} of {}/{} {}", begin, route.front().url,
                                    key, block.error().context));
    }
    if (!block.has_value()) {
      break;
    }
    blocks.push_back(*std::move(block));
    if (fills_disk) {
      disk_.write(request.id(i), stored);
    }
  }
  return blocks;
}

// A bit may have flipped in transit, so only a second read shows that the table is damaged.
base::Result<Blocks> TableCache::read_store(const BlockRequest& request, bool fills_disk) {
  base::Result<Blocks> blocks = request_blocks(request, fills_disk);
  if (!blocks.has_value() && blocks.error().code == base::ErrorCode::object_damaged) {
    blocks = request_blocks(request, fills_disk);
  }
  const std::scoped_lock lock(mutex_);
  if (blocks.has_value()) {
    failed_.erase(failed_.lower_bound(request.id()),
                  failed_.upper_bound(request.id(blocks->size() - 1)));
    return blocks;
  }
  if (failed_.size() >= kFailedBlocksMax) {
    // An outage must not displace the reports of damage.
    std::erase_if(failed_, [](const auto& each) {
      return each.second.code != base::ErrorCode::object_damaged;
    });
  }
  if (failed_.size() >= kFailedBlocksMax) {
    failed_.erase(failed_.begin());
  }
  failed_.insert_or_assign(request.id(), blocks.error());
  return blocks;
}

Blocks TableCache::keep_in_memory(const BlockRequest& request, Blocks blocks) {
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    blocks[i] = memory_.insert(request.id(i), std::move(blocks[i]));
  }
  return blocks;
}

Blocks TableCache::fetch_from_disk(const BlockRequest& request) {
  return keep_in_memory(request, read_disk(request));
}

base::Result<Blocks> TableCache::fetch_from_store(const BlockRequest& request) {
  base::Result<Blocks> blocks = read_store(request, /*fills_disk=*/true);
  return blocks.has_value() ? keep_in_memory(request, *std::move(blocks)) : blocks;
}

base::Result<Blocks> TableCache::read_once(const BlockRequest& request) {
  if (Blocks cached = read_disk(request); !cached.empty()) {
    return cached;
  }
  return read_store(request, /*fills_disk=*/false);
}

base::Status TableCache::upload(const Location& location, const BuiltTable& table) {
  OSTRAKA_TRY(store(location.url).put(object_key_of(location, table.id), table.bytes));
  for (const BlockHandle& block : table.blocks) {
    disk_.write({.table = table.id, .offset = block.offset},
                base::ByteView(table.bytes).substr(block.offset, block.bytes));
  }
  return {};
}

std::shared_ptr<const Manifest> TableCache::track(Manifest manifest) {
  auto tracked = std::make_shared<const Manifest>(std::move(manifest));
  const std::scoped_lock lock(mutex_);
  if (manifests_.size() == manifests_.capacity()) {
    std::erase_if(manifests_, [](const auto& each) { return each.expired(); });
    manifests_.reserve(2 * manifests_.size());
  }
  manifests_.emplace_back(tracked);
  return tracked;
}

std::set<TableId> TableCache::tables_in_use(const std::string& folder) const {
  std::set<TableId> tables;
  const std::scoped_lock lock(mutex_);
  for (const std::weak_ptr<const Manifest>& each : manifests_) {
    if (const auto manifest = each.lock();
        manifest != nullptr && manifest->location.folder.ends_with(keyspace_part_of(folder))) {
      add_tables(*manifest, tables);
    }
  }
  return tables;
}

TableCacheStatus TableCache::status() const {
  TableCacheStatus status{
      .memory_bytes = memory_.bytes(), .disk_bytes = disk_.bytes(), .disk_reads = disk_reads_};
  std::unique_lock lock(mutex_);
  for (const auto& [url, client] : stores_) {
    status.stores[url] = client.status();
    // Nothing would clear the error of a URL that is no longer probed.
    const bool is_current = std::ranges::any_of(
        routes_, [&own = url](const auto& route) { return route.second.front().url == own; });
    if (auto error = client.object_error(); is_current && error.has_value()) {
      status.damaged_tables.push_back(*std::move(error));
    }
  }
  std::map<BlockId, base::Error> damaged;
  std::ranges::copy_if(failed_, std::inserter(damaged, damaged.end()), [](const auto& each) {
    return each.second.code == base::ErrorCode::object_damaged;
  });
  lock.unlock();
  std::set<TableId> unreported = damaged.empty() ? std::set<TableId>() : tables_in_use("");
  for (const auto& [block, error] : damaged) {
    if (unreported.erase(block.table) > 0) {
      status.damaged_tables.push_back(error);
    }
  }
  return status;
}

void TableCache::abort() {
  const std::scoped_lock lock(mutex_);
  for (auto& [url, client] : stores_) {
    client.abort();
  }
}

}  // namespace ostraka::tables
