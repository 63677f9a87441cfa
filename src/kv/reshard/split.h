// Cuts a shard in two where it lies: the keys stay, a second shard begins to exist beside the
// first.
//
// Threads: the shard's reactor.
#pragma once

#include "codec/log/entry.h"
#include "kv/state/shard_state.h"
#include "model/ids.h"
#include "model/membership.h"

#include <memory>

namespace ostraka::kv {

// Does what the entry at `index` says. False when the position is not inside the shard any more, as
// in an entry that was proposed twice: nothing is done then.
[[nodiscard]] bool split_shard(ShardState& state, const codec::ShardSplit& split,
                               model::LogIndex index);

// Into the batch: all keys are `successor`'s, which begins with these members, and nothing is left
// of this shard. Requires bounds.
void put_recovered_shard(ShardState& state, model::ShardId successor,
                         const std::shared_ptr<const model::Configuration>& members);

}  // namespace ostraka::kv
