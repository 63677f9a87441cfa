// Shard split: one log entry divides a shard's range between the parent and a new child on the same
// nodes. No keys are copied.
//
// Invariant: every key has exactly one owner. One atomic batch lowers the parent's upper bound,
// raises the epoch and writes the child's initial state. Each ShardPart hands over its share, so
// write intents and the MVCC clock follow their keys.
//
// Failures:
// - A duplicate or late entry does nothing, and neither does a split of a shard that is locked,
//   frozen, the source of a migration or an etcd shard.
// - After a crash before the batch is durable, replaying the parent's log recreates the same child.
// - A command routed by the old bounds gets wrong_shard and has no effect.
//
// Design: docs/design/0009. Threads: the shard's reactor.
#pragma once

#include "codec/log/entry.h"
#include "model/ids.h"
#include "model/membership.h"
#include "storage/kv/state/shard_state.h"

#include <memory>

namespace ostraka::kv {

// Applies the split at `index`. Returns false and does nothing if the split does not apply, for
// example because a duplicate entry's position is no longer inside the shard.
[[nodiscard]] bool split_shard(ShardState& state, const codec::ShardSplit& split,
                               model::LogIndex index);

// Unsafe recovery: adds to the batch the transfer of all keys to `successor`, which starts with
// these members, and the deletion of this shard's own state. Requires bounds.
void put_recovered_shard(ShardState& state, model::ShardId successor,
                         const std::shared_ptr<const model::Configuration>& members);

}  // namespace ostraka::kv
