// port::EngineCache for RocksDB. The memory is the block cache and the kernel's page cache. A fetch
// repeats the missed read on a pool thread, which fills both. For a key, the reactor can instead
// read the missing block itself, and repeat the lookup with it to fill the block cache.
//
// Threads: any reactor.
#pragma once

#include "platform/engine_fetch/pooled_cache.h"
#include "platform/engine_rocksdb/fetch/disk_wait.h"
#include "platform/engine_rocksdb/internal/database.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace ostraka::engine_rocksdb {

class Cache final : public engine_fetch::PooledCache {
 public:
  // Fetches use `database` on pool threads, which returns null if none is open.
  Cache(port::Executor& executor, const Options& options,
        std::function<std::shared_ptr<Database>()> database, std::function<bool()> has_tables);

  [[nodiscard]] bool may_miss() const override { return has_tables_(); }
  // The partitions of indexes and filters that lookups and fetches have read from files.
  [[nodiscard]] std::atomic<std::uint64_t>& index_reads() { return *index_reads_; }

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
  [[nodiscard]] bool run_lookup(MissedBlock& missed, Call call) {
    if (!is_memory_only()) {
      return run(call);
    }
    using Wait = DiskWaitScope::Wait;
    const int score = miss_score_;
    const bool asks = score < kScoreForSampling || unasked_ >= kSampleInterval;
    DiskWaitScope scope(asks ? Wait::refused : Wait::refused_unasked);
    call();
    if (!scope.needed_disk()) [[likely]] {
      if (score > 0 && scope.used_page_cache()) {
        miss_score_ = score - 1;
        direct_score_ = std::max(direct_score_ - kMissesPerHitForDirect, 0);
      }
      return true;
    }
    missed = scope.take_missed_block();
    if (asks) {
      unasked_ = 0;
      miss_score_ = std::min(score + 1, 2 * kScoreForSampling);
      direct_score_ = std::min(direct_score_ + 1, 2 * kScoreForSampling);
    } else {
      ++unasked_;
      missed.is_direct = allows_direct_ && direct_score_ >= kScoreForSampling;
    }
    return false;
  }

 private:
  static constexpr int kScoreForSampling = 32;
  static constexpr int kSampleInterval = 16;
  // A direct read is cheaper, but goes to the disk even if the page cache has the block, and does
  // not fill that cache. It is therefore used only while the samples nearly always miss.
  static constexpr int kMissesPerHitForDirect = 8;

  using Counter = std::shared_ptr<std::atomic<std::uint64_t>>;  // fetches may outlive the cache
  Cache(port::Executor& executor, const Options& options,
        std::function<std::shared_ptr<Database>()> database, std::function<bool()> has_tables,
        const Counter& index_reads);

  std::function<bool()> has_tables_;
  const Counter index_reads_;
  const bool allows_direct_;
  // Estimates, so reactors may overwrite each other's updates.
  std::atomic<int> miss_score_ = 0;    // recent misses of the page cache, less recent hits
  std::atomic<int> direct_score_ = 0;  // the same, with a hit weighing kMissesPerHitForDirect
  std::atomic<int> unasked_ = 0;       // lookups left to the fetch since the page cache last missed
};

// For port::EngineMiss::snapshot. `snapshot` is null for the current state.
[[nodiscard]] std::shared_ptr<const void> snapshot_for_miss(
    std::shared_ptr<Database> database, std::shared_ptr<const rocksdb::Snapshot> snapshot,
    MissedBlock block = {});

// The partitions of indexes and filters that this thread has read or tried to read. RocksDB counts
// them anyway, whereas its Statistics would slow down every lookup.
[[nodiscard]] std::uint64_t index_reads_of_thread();

}  // namespace ostraka::engine_rocksdb
