// The memory and log budgets that the shards of a node share. Values only.
#pragma once

#include <cstddef>

namespace ostraka::store {

// What all shards of a node may hold together, in addition to their own limits. One shard may use
// nearly all of a budget, and each is guaranteed a fair minimum share (base/budget.h).
struct SharedBytes {
  // Commands accepted but not applied; further commands fail with busy. Twice the limit of one
  // shard, so that the largest command fits next to the load of other shards.
  std::size_t proposals = 240U << 20;
  // Cached log entries, apart from those that are not yet durable or committed.
  std::size_t log_cache = 64U << 20;
  // The cache of recently read or written records.
  std::size_t records = 320U << 20;
  // Log retained before the checkpoint for lagging members.
  std::size_t kept_log = 512U << 20;
  // Applied writes not yet passed to the engine. Higher: each key costs the engine less, and
  // commands wait longer for each batch. A quarter of this costs pipelines a fifth of their rate.
  std::size_t write_behind = 1U << 20;
};

}  // namespace ostraka::store
