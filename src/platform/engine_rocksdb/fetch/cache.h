// port::EngineCache for RocksDB. The memory is the block cache and the kernel's page cache; a fetch
// repeats the missed read on a pool thread, which fills both.
//
// Threads: any reactor, except for fetch_into_cache().
#pragma once

#include "platform/engine_fetch/pooled_cache.h"
#include "platform/engine_rocksdb/fetch/disk_wait.h"
#include "platform/engine_rocksdb/internal/database.h"

#include <algorithm>
#include <atomic>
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
  // The same for the lookup of one key. Asking the page cache for a page that it lacks starts a
  // read of the disk, which costs the reactor more than the rest of the lookup. While most lookups
  // miss, all but a sample therefore leave that to the fetch, which fills the block cache.
  template <typename Call>
  [[nodiscard]] bool run_lookup(Call call) {
    if (!is_memory_only()) {
      return run(call);
    }
    using Wait = DiskWaitScope::Wait;
    const int score = miss_score_;
    const bool asks = score < kScoreForSampling || unasked_ >= kSampleInterval;
    DiskWaitScope scope(asks ? Wait::refused : Wait::refused_unasked);
    call();
    if (scope.needed_disk() && !asks) {
      ++unasked_;
    } else if (scope.needed_disk()) {
      unasked_ = 0;
      miss_score_ = std::min(score + 1, 2 * kScoreForSampling);
    } else if (score > 0 && scope.used_page_cache()) {
      miss_score_ = score - 1;
    }
    return !scope.needed_disk();
  }

 private:
  static constexpr int kScoreForSampling = 32;
  static constexpr int kSampleInterval = 16;

  std::function<bool()> has_tables_;
  // Estimates, so reactors may overwrite each other's updates.
  std::atomic<int> miss_score_ = 0;  // recent misses of the page cache, less recent hits
  std::atomic<int> unasked_ = 0;     // lookups left to the fetch since the page cache last missed
};

// For port::EngineMiss::snapshot. Null if `snapshot` is.
[[nodiscard]] std::shared_ptr<const void> snapshot_for_miss(
    std::shared_ptr<Database> database, std::shared_ptr<const rocksdb::Snapshot> snapshot);

// Blocking. Returns false on any error.
[[nodiscard]] bool fetch_into_cache(Database& database, const port::EngineMiss& miss,
                                    std::size_t read_ahead_bytes);

}  // namespace ostraka::engine_rocksdb
