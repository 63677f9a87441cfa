// The bounds of memory and log that the shards of a node share. Values only.
#pragma once

#include <cstddef>

namespace ostraka::store {

// What all shards of a node may hold together, whatever the bounds of each allow. One of them may
// have nearly all of it, and each has a fair least share (base/budget.h).
struct SharedBytes {
  // Commands accepted and not applied; beyond: busy. Twice what one shard may have, so that the
  // largest command finds room beside what other shards do.
  std::size_t proposals = 240U << 20;
  // Log entries in memory, beside those that are not durable or not committed.
  std::size_t log_cache = 64U << 20;
  // Records that were read or written lately.
  std::size_t records = 320U << 20;
  // Log behind the checkpoint, for members that lag.
  std::size_t kept_log = 512U << 20;
  // Applied, and not handed to the engine. Higher: the engine takes a key for less, and commands
  // wait longer behind each piece. A quarter of it costs pipelines a fifth of their rate.
  std::size_t write_behind = 1U << 20;
};

}  // namespace ostraka::store
