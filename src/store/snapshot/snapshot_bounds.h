// What an incoming snapshot of a piece replaces: the shard may have been split and merged since the
// copies here saw it last.
//
// Threads: one reactor. The shard is open here.
#pragma once

#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"
#include "store/internal/context.h"

#include <vector>

namespace ostraka::store {

struct ReplacedRanges {
  std::vector<port::FamilyRange> ranges;
  // Other copies whose keys the snapshot brings: of shards that were merged meanwhile.
  std::vector<model::ShardId> merged;
};

[[nodiscard]] ReplacedRanges replaced_by(Context& context, model::ShardId shard,
                                         const model::ShardBounds& incoming);
// False when anything of that is newer than the snapshot, or of a shard that still exists.
[[nodiscard]] bool may_replace(Context& context, model::ShardId shard,
                               const model::ShardBounds& incoming);
// That a copy was absorbed is written by the one that took its keys, and is lost with all else that
// this one has not given to the engine yet. Its deletion would then take the keys along.
void keep_absorbed(Context& context, model::ShardId shard, const model::ShardBounds& incoming,
                   port::WriteBatch& batch);

// Whether the snapshot has keys of another replica here that this shard's replica has yet to
// absorb, or has to absorb again because it went back to its state in the engine.
[[nodiscard]] bool skips_merge(Context& context, model::ShardId shard,
                               const model::ShardBounds& incoming);
// Whether the left neighbour has taken the keys of this shard.
[[nodiscard]] bool is_absorbed(const kv::StateMachine& state);

}  // namespace ostraka::store
