#include "kv/internal/split.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/configuration.h"
#include "codec/directory.h"
#include "kv/internal/meta_record.h"
#include "kv/internal/stored.h"

#include <string>
#include <utility>

namespace ostraka::kv {

namespace {

// The first state of a shard whose keys are in the engine already. Its log goes on behind `index`,
// so that versions of keys go on rising.
void put_beginning(ShardState& state, model::ShardId shard, const model::ShardBounds& bounds,
                   const std::shared_ptr<const model::Configuration>& members,
                   model::LogIndex index) {
  const auto put = [&](MetaKind kind, const std::string& record) {
    state.batch->put(port::Family::meta, meta_key(shard, kind), record);
  };
  AppliedState begin = state.applied;
  begin.index = index;
  begin.term = model::Term(1);
  std::string record;
  encode_applied(begin, record);
  put(MetaKind::applied, record);
  if (members != nullptr) {
    std::string configuration;
    codec::encode_configuration(*members, configuration);
    encode_configuration_record(index, configuration, record);
    put(MetaKind::configuration, record);
  }
  record.clear();
  codec::encode_bounds(bounds, record);
  put(MetaKind::bounds, record);
  encode_unindexed(bounds.lower, record);
  put(MetaKind::unindexed, record);
  if (state.merge.version_offset != 0) {
    encode_merge_record({.freeze = {}, .version_offset = state.merge.version_offset}, record);
    put(MetaKind::merge, record);
  }
}

}  // namespace

bool split_shard(ShardState& state, const codec::ShardSplit& split, model::LogIndex index) {
  const std::optional<model::ShardBounds>& present = state.extent.bounds();
  const bool is_late =
      split.epoch != model::Epoch() && present.has_value() && split.epoch != present->epoch;
  // Who has sealed the shard knows it by its bounds.
  if (!present.has_value() || is_late || state.claims.seal().has_value() || state.extent.frozen() ||
      split.at <= present->lower || (!present->upper.empty() && split.at >= present->upper) ||
      split.child == state.shard || split.child <= model::kHomeShard) {
    return false;
  }
  if (!state.gates.allows_split()) {
    return false;
  }
  // Keys of the child that wait for the engine go in front of its records: later this shard does
  // not know them any more, and a flush would forget them.
  state.emit_pending();
  model::ShardBounds own = *present;
  own.epoch = model::Epoch(own.epoch.value() + 1);
  model::ShardBounds child = own;
  own.upper = split.at;
  child.lower = split.at;
  OSTRAKA_ASSERT(own.holds(own.lower) && child.holds(child.lower) && !overlap(own, child),
                 "a split gives two disjoint, non-empty ranges");

  put_beginning(state, split.child, child, state.applied.configuration, index);
  state.past.copy_to(*state.batch, split.child);
  state.set_bounds(std::move(own));
  state.gates.copy_to(split.child, /*has_lost=*/false);
  const model::ShardId heir =
      planted(base::PlantedBug::kv_claims_lost_in_split) ? state.shard : split.child;
  state.claims.hand_over(*state.batch, heir, [&](base::ByteView key) {
    std::string position;
    state.extent.append_position(position, key);
    return position >= split.at;
  });
  for (const auto& row : state.claims.queues().all()) {
    std::string position;
    state.extent.append_position(position, row->key);
    OSTRAKA_ASSERT(position < split.at, "write intents move with their keys");
  }
  return true;
}

void put_successor(ShardState& state, model::ShardId successor,
                   const std::shared_ptr<const model::Configuration>& members) {
  OSTRAKA_ASSERT(state.extent.bounds().has_value(), "only a key range is handed over");
  state.emit_pending();
  for (const port::Family family :
       {port::Family::expiry, port::Family::session, port::Family::meta}) {
    state.batch->remove_range(family, shard_begin(state.shard), shard_end(state.shard));
  }
  model::ShardBounds bounds = *state.extent.bounds();
  bounds.epoch = bounds.epoch.next();
  put_beginning(state, successor, bounds, members, state.applied.index);
  state.claims.copy_to(*state.batch, successor);
  // Writes of moments that were read may be lost: those must not be read again.
  state.past.clock_alone().copy_to(*state.batch, successor);
  state.gates.copy_to(successor, /*has_lost=*/true);
}

}  // namespace ostraka::kv
