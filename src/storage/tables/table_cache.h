// A node's access to tables: the memory cache, the disk cache and the object stores behind them.
//
// A reactor never waits for a store. read() uses only what the thread's mode allows
// (port/engine_cache.h), and otherwise records a miss for a TableFetcher.
//
// Errors: store_unavailable, object_damaged. Neither is `corruption`, which would make the node
// replace its own storage engine. Threads: any. Ownership: shared with blocking jobs.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/file_system.h"
#include "storage/tables/cache/disk_cache.h"
#include "storage/tables/cache/memory_cache.h"
#include "storage/tables/format/block.h"
#include "storage/tables/format/table_builder.h"
#include "storage/tables/manifest.h"
#include "storage/tables/options.h"
#include "storage/tables/store_client.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {

// Adjacent blocks of one table. The first is needed, and the others are read ahead.
struct BlockRequest {
  Location location = {};
  TableId table = {};
  BlockKind kind = BlockKind::rows;
  std::vector<BlockHandle> blocks = {};
  std::shared_ptr<const Block> index = {};  // only for rows: lets a fetch read further ahead
  std::size_t first_number = 0;             // in the index

  [[nodiscard]] BlockId id(std::size_t i = 0) const {
    return {.table = table, .offset = blocks[i].offset};
  }
};
using Blocks = std::vector<std::shared_ptr<const Block>>;

struct TableCacheStatus {
  std::uint64_t memory_bytes = 0;
  std::uint64_t disk_bytes = 0;
  std::uint64_t disk_reads = 0;
  std::map<std::string, StoreStatus> stores = {};  // by URL
  std::vector<base::Error> damaged_tables = {};    // that a local replica still refers to
};

// Lets read() wait for the store on this thread, for offline tools and unsafe recovery.
class AllowStoreWaits {
 public:
  AllowStoreWaits() : outer_(std::exchange(is_allowed_, true)) {}
  AllowStoreWaits(const AllowStoreWaits&) = delete;
  AllowStoreWaits& operator=(const AllowStoreWaits&) = delete;
  ~AllowStoreWaits() { is_allowed_ = outer_; }
  [[nodiscard]] static bool is_allowed() { return is_allowed_; }

 private:
  inline static constinit thread_local bool is_allowed_ = false;
  bool outer_;
};

class TableCache {
 public:
  // `files` outlives the cache, as for DiskCache.
  TableCache(port::FileSystem& files, OpenStore open_store, const Options& options);

  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] DiskCache& disk() { return disk_; }
  // Valid as long as the cache.
  [[nodiscard]] StoreClient& store(const std::string& url);
  // The locations of one keyspace's tables: the present one, then earlier ones that are tried for a
  // table that it lacks. A route overrides the location in a manifest, which may be out of date.
  using Route = std::vector<Location>;
  void set_routes(const std::vector<Route>& routes);

  // Null unless the block is in memory.
  [[nodiscard]] std::shared_ptr<const Block> find(const BlockId& id) { return memory_.find(id); }
  [[nodiscard]] bool is_on_disk(const BlockId& id) const { return disk_.contains(id); }
  // For a block that find() lacks. Errors also: not_in_memory (a miss was recorded); busy (the mode
  // records no miss).
  [[nodiscard]] base::Result<std::shared_ptr<const Block>> read(BlockRequest request);

  // Blocking. These two return the first blocks of the request, which are then in memory.
  [[nodiscard]] Blocks fetch_from_disk(const BlockRequest& request);
  [[nodiscard]] base::Result<Blocks> fetch_from_store(const BlockRequest& request);
  // Blocking. Like them, but caches nothing, because a compaction reads each block once.
  [[nodiscard]] base::Result<Blocks> read_once(const BlockRequest& request);
  // Blocking. The table's blocks stay in the disk cache, because its rows were just in use.
  [[nodiscard]] base::Status upload(const Location& location, const BuiltTable& table);

  // Returns the manifest, whose tables count as in use until the last copy of the pointer is gone.
  [[nodiscard]] std::shared_ptr<const Manifest> track(Manifest manifest);
  [[nodiscard]] std::set<TableId> tables_in_use(const std::string& folder) const;

  [[nodiscard]] TableCacheStatus status() const;
  // As StoreClient::abort().
  void abort();

 private:
  [[nodiscard]] Route route_of(const Location& location) const;
  [[nodiscard]] base::Result<std::string> get(const Route& route, const TableId& table,
                                              const BlockHandle& part);
  [[nodiscard]] Blocks read_disk(const BlockRequest& request);
  [[nodiscard]] base::Result<Blocks> read_store(const BlockRequest& request, bool fills_disk);
  [[nodiscard]] base::Result<Blocks> request_blocks(const BlockRequest& request, bool fills_disk);
  [[nodiscard]] Blocks keep_in_memory(const BlockRequest& request, Blocks blocks);
  [[nodiscard]] base::Error last_error_of(const BlockRequest& request);

  const Options options_;
  const OpenStore open_store_;
  MemoryCache memory_;
  DiskCache disk_;
  std::atomic<std::uint64_t> disk_reads_ = 0;
  mutable std::mutex mutex_;  // guards the rest
  std::map<std::string, StoreClient> stores_;
  std::map<BlockId, base::Error> failed_;  // by the first block of the request
  std::vector<std::weak_ptr<const Manifest>> manifests_;
  std::map<std::string, Route> routes_;  // by the keyspace's part of the folder
};

}  // namespace ostraka::tables
