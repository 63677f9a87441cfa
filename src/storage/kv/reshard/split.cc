#include "storage/kv/reshard/split.h"

#include "base/assert.h"
#include "storage/kv/state/shard_part.h"

#include <optional>

namespace ostraka::kv {

bool split_shard(ShardState& state, const codec::ShardSplit& split, model::LogIndex index) {
  const std::optional<model::ShardBounds>& present = state.meta.extent.bounds();
  const bool is_late =
      split.epoch != model::Epoch() && present.has_value() && split.epoch != present->epoch;
  // The holder of a shard lock identifies the shard by its bounds, so a locked shard is not split.
  if (!present.has_value() || is_late || state.locks.shard_lock().has_value() ||
      state.meta.extent.frozen() || split.at <= present->lower ||
      (!present->upper.empty() && split.at >= present->upper) || split.child == state.shard ||
      split.child <= model::kMetaShard) {
    return false;
  }
  if (!state.fences.allows_split() || state.is_etcd) {
    return false;
  }
  // Emit the child's buffered keys before its metadata. Afterwards they are outside this shard's
  // bounds, and a flush of this shard would discard them.
  state.emit_pending();
  NewShard child{.id = split.child,
                 .bounds = *present,
                 .members = state.meta.applied.configuration,
                 .index = index};
  child.bounds.lower = split.at;
  child.bounds.epoch = model::Epoch(present->epoch.value() + 1);
  for (const ShardPart* part : shard_parts(PartOrder::split)) {
    part->split(state, child);
  }
  return true;
}

void put_recovered_shard(ShardState& state, model::ShardId successor,
                         const std::shared_ptr<const model::Configuration>& members) {
  OSTRAKA_ASSERT(state.meta.extent.bounds().has_value(), "only a key range is handed over");
  state.emit_pending();
  for (const port::FamilyRange& range : snapshot_ranges({.shard = state.shard})) {
    state.buffer.batch->remove_range(range.family, range.lower, range.upper);
  }
  NewShard heir{.id = successor,
                .bounds = *state.meta.extent.bounds(),
                .members = members,
                .index = state.meta.applied.index};
  heir.bounds.epoch = heir.bounds.epoch.next();
  for (const ShardPart* part : shard_parts(PartOrder::recover)) {
    part->recover(state, heir);
  }
}

}  // namespace ostraka::kv
