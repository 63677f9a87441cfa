// The port::EngineCache of shards with shared storage. It fetches the blocks of tables, and passes
// the other misses to the cache of the node's storage engine.
//
// The disk cache, the stores and the storage engine have separate threads, so a slow store delays
// neither cached blocks nor other keyspaces. Readers of the same block share one request. A fetch
// holds its blocks in memory until it is destroyed.
//
// Threads: one reactor. Limits: the callers bound the waiting fetches.
#pragma once

#include "port/engine_cache.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "storage/tables/table_cache.h"

#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::tables {

class TableFetcher final : public port::EngineCache {
 public:
  // `local` is the storage engine's cache for this reactor, and may be null.
  TableFetcher(port::Executor& executor, std::shared_ptr<TableCache> tables,
               port::EngineCache* local);

  [[nodiscard]] std::unique_ptr<port::EngineFetch> fetch(port::EngineMisses misses,
                                                         std::size_t read_ahead_bytes,
                                                         port::Closure on_done) override;
  [[nodiscard]] bool may_miss() const override { return true; }
  [[nodiscard]] port::EngineCacheCounters counters() const override;
  [[nodiscard]] std::unique_ptr<port::EngineCache> for_reactor(port::Executor& executor) override;
  [[nodiscard]] TableCache& tables() const { return *tables_; }

 private:
  struct Waiter;
  class Fetch;
  struct Load {
    std::shared_ptr<const BlockRequest> request;
    std::vector<std::weak_ptr<Waiter>> waiters;
  };
  struct Source {
    std::vector<unsigned> idle_lanes;
    std::deque<BlockId> small;  // of fetches with few misses, which go first
    std::deque<BlockId> large;
  };

  void dispatch(Source& source);
  void start(Source& source, const Load& load);
  void finish(const BlockId& id, const base::Result<Blocks>& blocks);

  port::Executor& executor_;
  const std::shared_ptr<TableCache> tables_;
  std::unique_ptr<port::EngineCache> own_local_;  // only on another reactor
  port::EngineCache* local_;
  std::map<BlockId, Load> loads_;
  Source disk_;
  Source store_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::tables
