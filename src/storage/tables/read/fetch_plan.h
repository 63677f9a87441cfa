// Turns the blocks that a read has missed into requests, which run in parallel.
//
// A read that keeps missing finds its blocks one by one, in any direction. The blocks around each
// miss are then read ahead. Neighbouring blocks share a request. Threads: any.
#pragma once

#include "port/engine_cache.h"
#include "storage/tables/table_cache.h"

#include <cstddef>
#include <vector>

namespace ostraka::tables {

struct PlannedRequest {
  BlockRequest request;
  bool is_needed = true;  // otherwise it only reads ahead, and may fail
};

// Ignores the misses of other kinds. `read_ahead_bytes` is that of port::EngineCache::fetch().
[[nodiscard]] std::vector<PlannedRequest> plan_fetch(TableCache& tables,
                                                     const port::EngineMisses& misses,
                                                     std::size_t read_ahead_bytes);

}  // namespace ostraka::tables
