// A round: sends single-key operations to their shards in parallel, and resends those whose keys
// have moved, until every operation has a result or the round fails.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "routing/txn/commit/prepare_timestamps.h"
#include "routing/txn/coordinator.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::txn {

struct RoundRequest {
  // Prepended to each shard's part. Its result is `ok`, or a refusal of the whole part.
  // scan_horizon has no result.
  std::optional<codec::Operation> first = {};
  // `done` keeps their bytes alive. A keyless operation goes to the shard of the preceding one.
  std::vector<codec::Operation> operations = {};
  bool read_only = false;
  base::Instant deadline;
  // No client waits for the round: it retries when a shard is busy, and skips dropped keyspaces.
  bool is_background_cleanup = false;
  // Reads whatever this node's replicas have applied, and ignores write intents.
  bool is_stale_read = false;
};

struct RoundOutcome {
  std::vector<std::string> answers;  // one per operation; empty: no result
  std::size_t commands = 0;          // number of successful shard replies
  std::optional<base::Error> error;
  // A shard's reply that refuses its whole part: a lock conflict or a failed condition.
  std::optional<std::string> refusal;
  std::vector<model::ShardId> refusing;  // all shards that refused
  PrepareTimestamps timestamps;          // from prepare replies

  [[nodiscard]] bool is_complete() const { return !error.has_value() && !refusal.has_value(); }
};

// Calls `done` when no request of the round is in flight any more.
void run_round(Coordinator& coordinator, RoundRequest request,
               std::move_only_function<void(RoundOutcome)> done);

// Nothing if the result is not an integer, or is missing.
[[nodiscard]] std::optional<std::int64_t> integer_in(base::ByteView result);

// The shard of each operation according to the current map. Errors: those of RouteFinder.
[[nodiscard]] base::Result<std::vector<model::ShardId>> shards_of(
    router::ShardedContext& context, const std::vector<codec::Operation>& operations);

}  // namespace ostraka::txn
