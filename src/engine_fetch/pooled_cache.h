// The part of port::EngineCache that the storage engines share: it records misses, and spreads the
// fetches of all shards over a group of executor lanes.
//
// The misses of one reactor turn are dispatched together. An idle lane takes an equal share of the
// waiting misses, so a light load reads everything in parallel and a heavy load forms batches.
// Fetches take turns, so a large fetch does not hold up a small one.
//
// Threads: the engine's reactor, except for the Reader. Limits: each lane has one job at a time;
// the callers bound the waiting fetches.
#pragma once

#include "base/result.h"
#include "port/engine_cache.h"
#include "port/executor.h"

#include <cstddef>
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

  // `executor` outlives the cache.
  PooledCache(port::Executor& executor, Lanes lanes, Reader reader);
  // No callback is made afterwards.
  ~PooledCache() override;

  [[nodiscard]] std::unique_ptr<port::EngineFetch> fetch(port::EngineMisses misses,
                                                         std::size_t read_ahead_bytes,
                                                         port::Closure on_done) final;

  // Records the miss, and returns the error for the read. Requires is_memory_only().
  [[nodiscard]] std::unexpected<base::Error> missed(port::EngineMiss miss);
  void count_blocking_read() { ++mutable_counters().blocking_reads; }

 private:
  class Queue;
  std::shared_ptr<Queue> queue_;
};

}  // namespace ostraka::engine_fetch
