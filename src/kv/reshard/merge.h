// Makes one shard of two neighbours that lie in the same engine: the keys stay, the right one lets
// go of them when the left one takes them.
//
// The order of the steps, and why none of them can be taken back wrongly: docs/design/0009.
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/log/entry.h"
#include "kv/state/shard_state.h"
#include "model/ids.h"

#include <string>

namespace ostraka::kv {

// Whether the entry says what this shard, as it is now, is to do. Two leaders may have proposed it,
// or one that was paused since it judged.
[[nodiscard]] bool is_due(const ShardState& state, const codec::ShardMerge& merge);

// Does what the entry at `index` says. Requires is_due(); of `absorb`, that nothing waits for the
// engine, which holds the right shard as it was frozen. Errors: io_error, corruption; nothing was
// done.
[[nodiscard]] base::Status merge_shards(ShardState& state, const codec::ShardMerge& merge,
                                        model::LogIndex index);

// Steps that a thaw shares with a merge.

// Deadlines of keys from `position` on may be missing in the expiry index.
void build_index_from(ShardState& state, std::string position);
// The shard has answered wrong_shard for keys that it serves from now on. A pipelined command that
// was sent behind such a command must be rejected too, or it would overtake the retry.
void reject_pipelined_successors(ShardState& state);

}  // namespace ostraka::kv
