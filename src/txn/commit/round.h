// Operations with one key each, asked of the shards that have the keys: all at once, and again
// where keys have moved, until each has an answer or something has gone wrong.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "txn/commit/prepare_timestamps.h"
#include "txn/coordinator.h"

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::txn {

struct RoundRequest {
  // In front of each shard's part; it answers `ok`, or for all of the part; scan_horizon nothing.
  std::optional<codec::Operation> first = {};
  // What they point to is kept by the closure. One without a key goes with the one before it.
  std::vector<codec::Operation> operations = {};
  bool read_only = false;
  base::Instant deadline;
  // Nobody waits for it: it goes again when a shard is busy, and leaves out keyspaces that were
  // dropped.
  bool is_background_cleanup = false;
};

struct RoundOutcome {
  std::vector<std::string> answers;  // by operation; empty: it has none
  std::size_t commands = 0;          // that shards have answered
  std::optional<base::Error> error;
  // What a shard answered to all of its part: a claim or a guard was in the way.
  std::optional<std::string> refusal;
  std::vector<model::ShardId> refusing;  // all that have refused
  PrepareTimestamps timestamps;          // of stages

  [[nodiscard]] bool is_complete() const { return !error.has_value() && !refusal.has_value(); }
};

// `done` is called when nothing of it is under way any more.
void run_round(Coordinator& coordinator, RoundRequest request,
               std::move_only_function<void(RoundOutcome)> done);

// The shard of each operation by the present map. Errors: those of RouteFinder.
[[nodiscard]] base::Result<std::vector<model::ShardId>> shards_of(
    router::ShardedContext& context, const std::vector<codec::Operation>& operations);

}  // namespace ostraka::txn
