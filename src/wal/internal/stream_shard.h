// What a log stream knows about one shard: its index, and how far its changes have come.
//
// Threads: the reactor.
#pragma once

#include "model/ids.h"
#include "port/log_store.h"
#include "wal/internal/shard_log.h"

#include <cstdint>
#include <utility>

namespace ostraka::wal {

struct StreamShard {
  explicit StreamShard(ShardLog recovered) : log(std::move(recovered)) {}
  ShardLog log;
  port::DurableListener* listener = nullptr;
  std::uint64_t enqueued = 0;   // changes ever queued
  std::uint64_t formed = 0;     // of them in batches
  std::uint64_t completed = 0;  // of them durable
  std::uint64_t bulk_waiting = 0;
  std::uint64_t formed_cookie = 0;
  std::uint64_t notified_cookie = 0;
  // lowest index that a change not yet durable touches; valid while enqueued > completed
  model::LogIndex unsettled_from;
  bool in_flight = false;  // named in in_flight_shards_
};

}  // namespace ostraka::wal
