// Shard merge: the left shard absorbs its right neighbour, whose replica is in the same engine. No
// keys are copied.
//
// - freeze (right log): the right shard stops serving and answers wrong_shard.
// - absorb (left log): one atomic batch extends the left shard's bounds, takes over each ShardPart
//   and marks the right shard as absorbed.
// - renounce (left log): raises the left shard's epoch, which voids any absorb still in flight.
// - thaw (right log): the right shard serves again, with a higher epoch.
//
// Invariant: every key has exactly one owner. The left log alone decides the outcome, so a thaw is
// proposed only when the left shard can no longer absorb.
//
// Failures:
// - A duplicate or late step fails is_due() and does nothing.
// - The controller dies after the freeze: the right leader asks the left leader to renounce, then
//   thaws.
// - The local right replica has not reached the freeze: absorb waits
//   (ApplyListener::prepare_absorb).
// - A crash keeps or loses the entire batch, and log replay repeats the step.
//
// Design: docs/design/0009. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/log/entry.h"
#include "model/ids.h"
#include "storage/kv/state/shard_state.h"

#include <string>

namespace ostraka::kv {

// Whether the step applies to the shard's current state. Two leaders may have proposed it, or a
// proposer may have been paused after checking its preconditions.
[[nodiscard]] bool is_due(const ShardState& state, const codec::ShardMerge& merge);

// Applies the merge step at `index`. Requires is_due(). `absorb` also requires that no writes are
// buffered and that the engine holds the right shard as frozen. Errors: io_error, corruption;
// nothing was done.
[[nodiscard]] base::Status merge_shards(ShardState& state, const codec::ShardMerge& merge,
                                        model::LogIndex index);

// Steps that a thaw shares with a merge.

// Schedules an index rebuild: keys from `position` on may be missing from the expiry index.
void build_index_from(ShardState& state, std::string position);
// The shard has answered wrong_shard for keys that it serves from now on. A command pipelined after
// such a command must be rejected too, or it would overtake the retry.
void reject_pipelined_successors(ShardState& state);

}  // namespace ostraka::kv
