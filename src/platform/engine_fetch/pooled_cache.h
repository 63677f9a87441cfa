// The part of port::EngineCache that the storage engines share: it records misses, and spreads the
// fetches of all shards over a group of executor lanes.
//
// The misses of one reactor turn are dispatched together. An idle lane takes an equal share of the
// waiting misses, so a light load reads everything in parallel and a heavy load forms batches.
// Fetches take turns, so a large fetch does not hold up a small one.
//
// An engine may also read misses without a thread, if the executor is a port::FileReader. It is
// offered the misses of small fetches, and the lanes get those that it declines or cannot finish.
//
// Threads: each reactor has its own queue and lanes. Limits: each lane has one job at a time; the
// callers bound the waiting fetches.
#pragma once

#include "base/result.h"
#include "port/engine_cache.h"
#include "port/executor.h"
#include "port/file_reader.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::engine_fetch {

struct Lanes {
  unsigned first = 0;
  unsigned count = 1;
};

class PooledCache : public port::EngineCache {
 public:
  // Reads a miss into memory, and returns false on an error. Runs on several pool threads at once,
  // possibly after the cache was destroyed.
  using Reader = std::function<bool(const port::EngineMiss&, std::size_t read_ahead_bytes)>;
  // Starts to read a miss into memory on the calling reactor, or returns false. If it has started,
  // it calls `done` later, possibly after the cache was destroyed. The miss lives until then.
  using OnDone = std::move_only_function<void(bool is_read)>;
  using ReactorReader =
      std::function<bool(port::FileReader&, const port::EngineMiss&, OnDone done)>;

  // `executor` outlives the cache.
  PooledCache(port::Executor& executor, Lanes lanes, Reader reader,
              ReactorReader reactor_reader = nullptr);
  // No callback is made afterwards.
  ~PooledCache() override;

  [[nodiscard]] std::unique_ptr<port::EngineFetch> fetch(port::EngineMisses misses,
                                                         std::size_t read_ahead_bytes,
                                                         port::Closure on_done) final;

  [[nodiscard]] port::EngineCacheCounters counters() const final;
  [[nodiscard]] std::unique_ptr<port::EngineCache> for_reactor(port::Executor& executor) final;

  // Records the miss, and returns the error for the read. Requires is_memory_only().
  [[nodiscard]] static std::unexpected<base::Error> missed(port::EngineMiss miss);
  void count_blocking_read() { ++blocking_reads_; }

 private:
  class Queue;
  class OfOtherReactor;

  [[nodiscard]] std::unique_ptr<port::EngineFetch> start_fetch(Queue& queue,
                                                               port::EngineMisses misses,
                                                               std::size_t read_ahead_bytes,
                                                               port::Closure on_done);

  const Lanes lanes_;
  const std::shared_ptr<const Reader> reader_;
  const ReactorReader reactor_reader_;
  std::shared_ptr<Queue> queue_;
  std::atomic<std::uint64_t> fetches_ = 0;
  std::atomic<std::uint64_t> fetched_misses_ = 0;
  std::atomic<std::uint64_t> blocking_reads_ = 0;
};

}  // namespace ostraka::engine_fetch
