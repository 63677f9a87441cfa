#include "storage/kv/checkpoint_rows.h"

#include "storage/kv/shared/rows_engine.h"
#include "storage/kv/shared_storage.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"

#include <utility>

namespace ostraka::kv {
namespace {

bool contains(const model::ShardBounds& outer, const model::ShardBounds& inner) {
  return outer.keyspace == inner.keyspace && outer.holds(inner.lower) &&
         (outer.upper.empty() || (!inner.upper.empty() && inner.upper <= outer.upper));
}

void drop_locks_outside(ShardState& state, const model::ShardBounds& bounds) {
  state.locks.hand_over(*state.buffer.batch, state.shard, [&](base::ByteView key) {
    std::string position;
    state.meta.extent.append_position(position, key);
    return !bounds.holds(position);
  });
}

}  // namespace

std::vector<port::FamilyRange> checkpoint_row_ranges(model::ShardId shard) {
  return {{.family = port::Family::session, .lower = shard_begin(shard), .upper = shard_end(shard)},
          {.family = port::Family::meta, .lower = shard_begin(shard), .upper = shard_end(shard)}};
}

base::Result<AppliedState> applied_state_in(const CheckpointRows& rows, model::ShardId shard) {
  RowsEngine engine(rows);
  const StateMachineOptions options{.learns_bounds = true};
  ShardMeta meta(shard, engine, options);
  OSTRAKA_TRY(meta.load_applied());
  return meta.applied;
}

void replace_manifest(CheckpointRows& rows, model::ShardId shard,
                      const tables::Manifest& manifest) {
  const std::string key = meta_key(shard, MetaKind::manifest);
  auto place = first_row_from(rows, port::Family::meta, key);
  if (place != rows.end() && place->key == key) {
    place = rows.erase(place);
  }
  rows.insert(place, {.key = key, .value = encode(tables::ManifestRecord{.manifest = manifest})});
}

base::Result<CheckpointRows> rows_of_successor(const CheckpointRows& rows, model::ShardId shard,
                                               const Successor& successor) {
  RowsEngine engine(rows);
  SharedStorage shared(shard, engine, nullptr);
  ShardState state(shard, shared.engine(), {}, {.learns_bounds = true});
  state.shared = &shared;
  shared.attach(state);
  OSTRAKA_TRY(state.load());
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  if (!bounds.has_value() || !contains(*bounds, successor.bounds)) {
    return base::fail(base::ErrorCode::corruption, "the checkpoint lacks the shard's keys");
  }
  drop_locks_outside(state, successor.bounds);
  if (!successor.keeps_standby_fence) {
    state.standby_fence = {};
  }
  RowsEngine::Puts& puts = engine.puts();
  puts.clear();
  const NewShard heir{.id = successor.id,
                      .bounds = successor.bounds,
                      .members = successor.members,
                      .index = state.meta.applied.index};
  for (const ShardPart* part : shard_parts(PartOrder::recover)) {
    part->recover(state, heir);
  }
  // The migration that set a fence is over, and would never lift it.
  puts.erase(puts.lower_bound({port::Family::meta, meta_key(heir.id, MetaKind::fence)}),
             puts.lower_bound({port::Family::meta, meta_key(heir.id, MetaKind::mark)}));
  if (shared.has_empty_expiry_index()) {
    puts.erase({port::Family::meta, meta_key(heir.id, MetaKind::unindexed)});
  }
  CheckpointRows inherited;
  for (auto& [key, value] : puts) {
    inherited.push_back({.family = key.first, .key = key.second, .value = std::move(value)});
  }
  return inherited;
}

}  // namespace ostraka::kv
