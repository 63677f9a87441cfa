// Determines which local data an incoming snapshot of a keyspace shard replaces. The shard may have
// been split and merged since the local replicas were last up to date.
//
// Threads: one reactor. The shard must be open on this node.
#pragma once

#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"
#include "replication/replica_store/internal/context.h"

#include <vector>

namespace ostraka::store {

struct ReplacedRanges {
  std::vector<port::FamilyRange> ranges;
  // Other local replicas whose keys the snapshot contains, because their shards were merged.
  std::vector<model::ShardId> merged;
};

[[nodiscard]] ReplacedRanges replaced_by(Context& context, model::ShardId shard,
                                         const model::ShardBounds& incoming);
// False if any replaced data is newer than the snapshot, or belongs to a shard that still exists.
[[nodiscard]] bool may_replace(Context& context, model::ShardId shard,
                               const model::ShardBounds& incoming);
// The absorbing shard writes the record that a replica was absorbed, and the installation would
// discard it with that shard's other buffered writes. Deleting the absorbed replica would then
// erase the keys too. This adds the record to `batch`.
void keep_absorbed(Context& context, model::ShardId shard, const model::ShardBounds& incoming,
                   port::WriteBatch& batch);

// Whether the snapshot has keys of another replica here that this shard's replica has yet to
// absorb, or has to absorb again because it went back to its state in the engine.
[[nodiscard]] bool skips_merge(Context& context, model::ShardId shard,
                               const model::ShardBounds& incoming);
// Whether the left neighbour has taken the keys of this shard.
[[nodiscard]] bool is_absorbed(const kv::StateMachine& state);

}  // namespace ostraka::store
