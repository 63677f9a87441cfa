// port::EngineCache for RocksDB. The memory is the block cache and the kernel's page cache; a fetch
// repeats the missed read on a pool thread, which fills both.
//
// Threads: the reactor, except for fetch_into_cache().
#pragma once

#include "engine_fetch/pooled_cache.h"
#include "engine_rocksdb/fetch/disk_wait.h"
#include "engine_rocksdb/internal/database.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

namespace ostraka::engine_rocksdb {

class Cache final : public engine_fetch::PooledCache {
 public:
  Cache(port::Executor& executor, engine_fetch::Lanes lanes, Reader reader,
        std::function<bool()> has_tables)
      : PooledCache(executor, lanes, std::move(reader)), has_tables_(std::move(has_tables)) {}

  [[nodiscard]] bool may_miss() const override { return has_tables_(); }

  // Runs a call into RocksDB in the current mode. Returns false if it was refused a read of the
  // disk: its outcome is then void, and the caller reports missed().
  template <typename Call>
  [[nodiscard]] bool run(Call call) {
    using Wait = DiskWaitScope::Wait;
    DiskWaitScope scope(is_memory_only() ? Wait::refused : Wait::allowed);
    call();
    if (!scope.needed_disk()) [[likely]] {
      return true;
    }
    if (!scope.refuses()) {
      count_blocking_read();
    }
    return !scope.refuses();
  }

 private:
  std::function<bool()> has_tables_;
};

// For port::EngineMiss::snapshot. Null if `snapshot` is.
[[nodiscard]] std::shared_ptr<const void> snapshot_for_miss(
    std::shared_ptr<Database> database, std::shared_ptr<const rocksdb::Snapshot> snapshot);

// Blocking. Returns false on any error.
[[nodiscard]] bool fetch_into_cache(Database& database, const port::EngineMiss& miss,
                                    std::size_t read_ahead_bytes);

}  // namespace ostraka::engine_rocksdb
