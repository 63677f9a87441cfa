#include "storage/kv/reshard/merge.h"

#include "base/assert.h"
#include "codec/cluster/directory.h"
#include "model/cluster_version.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

void freeze(ShardState& state, const codec::ShardMerge& merge, model::LogIndex index) {
  // The neighbour adopts write intents, but could not take over a lock on the whole shard.
  OSTRAKA_ASSERT(!state.meta.extent.frozen() && !state.locks.shard_lock().has_value(),
                 "only a serving, unlocked shard is frozen");
  MergeRecord now = state.meta.merge;
  now.freeze = {.left = merge.other, .left_epoch = merge.epoch, .at = index, .absorbed = false};
  state.set_merge(now);
  // A frozen shard cannot see its keys, so it treats every entry of the expiry index as stale.
  state.buffer.batch->remove(port::Family::meta, meta_key(state.shard, MetaKind::unindexed));
  state.meta.unindexed.reset();
}

void raise_epoch(ShardState& state) {
  model::ShardBounds bounds = *state.meta.extent.bounds();
  bounds.epoch = bounds.epoch.next();
  state.set_bounds(std::move(bounds));
}

void thaw(ShardState& state) {
  OSTRAKA_ASSERT(state.meta.extent.frozen(), "only a frozen shard is thawed");
  reject_pipelined_successors(state);
  MergeRecord now = state.meta.merge;
  now.freeze.reset();
  state.set_merge(now);
  // The clock stood still, except on a replica that reloaded its state during the freeze. The next
  // entry may record the clock in the lineage, which must be equal on all replicas.
  if (state.meta.applied.cluster_version >= model::kClusterVersionLineage) {
    state.begin_timestamp();
  }
  raise_epoch(state);  // voids orders that were prepared before the freeze
  build_index_from(state, state.meta.extent.bounds()->lower);
}

base::Status absorb(ShardState& state, const codec::ShardMerge& merge, model::LogIndex index) {
  OSTRAKA_ASSERT(
      !state.meta.extent.frozen() && state.meta.extent.bounds()->upper == merge.bounds.lower,
      "a serving shard absorbs its right neighbour");
  // Else a pending range deletion or write could reach the engine after it, and hit the new keys.
  OSTRAKA_ASSERT(
      state.buffer.stored_index == state.meta.applied.index && !state.buffer.is_engine_cleared(),
      "the engine holds everything before the merge");
  state.buffer.clear_caches();  // cached entries for these keys may predate a split
  state.orphans.reset();
  std::string record;
  const std::string right_key = meta_key(merge.other, MetaKind::merge);
  OSTRAKA_ASSIGN(const bool present, state.engine.get(port::Family::meta, right_key, record));
  OSTRAKA_ASSIGN(MergeRecord right, present ? decode_merge_record(record) : MergeRecord());
  if (!right.freeze.has_value() || right.freeze->at != merge.frozen_at) {
    return base::fail(base::ErrorCode::corruption, "a shard that is not frozen is absorbed");
  }
  right.freeze->absorbed = true;
  encode_merge_record(right, record);
  state.buffer.batch->put(port::Family::meta, right_key, record);

  for (const ShardPart* part : shard_parts(PartOrder::merge)) {
    OSTRAKA_TRY(part->merge(state, merge, index));
  }
  return {};
}

}  // namespace

void build_index_from(ShardState& state, std::string position) {
  std::string record;
  encode_unindexed(position, record);
  state.buffer.batch->put(port::Family::meta, meta_key(state.shard, MetaKind::unindexed), record);
  state.meta.unindexed = std::move(position);
  state.expiry_min = std::numeric_limits<std::int64_t>::min();
}

void reject_pipelined_successors(ShardState& state) {
  if (state.meta.applied.cluster_version >= model::kClusterVersionPipelineOrder) {
    state.locks.refusals.note_all(state.locks.refusals.add());
  }
}

bool is_due(const ShardState& state, const codec::ShardMerge& merge) {
  const std::optional<model::ShardBounds>& own = state.meta.extent.bounds();
  const std::optional<model::ShardFreeze>& frozen = state.meta.merge.freeze;
  if (!own.has_value() || merge.other == state.shard) {
    return false;
  }
  // A shard lock and a migration both rely on stable bounds.
  const bool is_locked_or_fenced =
      state.locks.shard_lock().has_value() || !state.fences.allows_merge();
  switch (merge.step) {
    case codec::MergeStep::freeze:
      return !frozen.has_value() && !is_locked_or_fenced && !own->lower.empty();
    case codec::MergeStep::thaw:
      return frozen.has_value() && !frozen->absorbed && frozen->at == merge.frozen_at;
    case codec::MergeStep::renounce:
      return !frozen.has_value() && own->epoch == merge.epoch;
    case codec::MergeStep::absorb:
      return !frozen.has_value() && !is_locked_or_fenced && own->epoch == merge.epoch &&
             !own->upper.empty() && own->keyspace == merge.bounds.keyspace &&
             own->upper == merge.bounds.lower &&
             state.meta.applied.configuration_index == merge.configuration;
  }
  return false;
}

base::Status merge_shards(ShardState& state, const codec::ShardMerge& merge,
                          model::LogIndex index) {
  switch (merge.step) {
    case codec::MergeStep::freeze:
      freeze(state, merge, index);
      break;
    case codec::MergeStep::thaw:
      thaw(state);
      break;
    case codec::MergeStep::renounce:
      raise_epoch(state);
      break;
    case codec::MergeStep::absorb:
      return absorb(state, merge, index);
  }
  return {};
}

}  // namespace ostraka::kv
