// Finds the work of transaction recovery in a shard: locks, write intents and transaction records
// whose lease has run out.
//
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/unresolved_txns.h"

#include <cstddef>

namespace ostraka::kv {

// Returns about `max` transactions at most.
[[nodiscard]] UnresolvedTxns find_unresolved_txns(const ShardState& state, base::WallTime now,
                                                  std::size_t max);

}  // namespace ostraka::kv
