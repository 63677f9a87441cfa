// A log stream's state for one shard: its index, and the progress of its changes.
//
// Threads: the reactor.
#pragma once

#include "model/ids.h"
#include "port/log_store.h"
#include "storage/wal/internal/shard_log.h"

#include <cstdint>
#include <utility>

namespace ostraka::wal {

struct StreamShard {
  explicit StreamShard(ShardLog recovered) : log(std::move(recovered)) {}
  ShardLog log;
  port::DurableListener* listener = nullptr;
  std::uint64_t enqueued = 0;   // changes ever queued
  std::uint64_t formed = 0;     // of those, put into batches
  std::uint64_t completed = 0;  // of those, durable
  std::uint64_t bulk_waiting = 0;
  std::uint64_t formed_cookie = 0;
  std::uint64_t notified_cookie = 0;
  // The lowest index affected by a change that is not durable; valid while enqueued > completed.
  model::LogIndex unsettled_from;
  bool in_flight = false;  // listed in InFlightBatch::shards
};

}  // namespace ostraka::wal
