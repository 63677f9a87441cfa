#include "store/internal/snapshot_bounds.h"

#include <algorithm>
#include <utility>

namespace ostraka::store {
namespace {

bool is_absorbed(const kv::StateMachine& state) {
  return state.freeze().has_value() && state.freeze()->absorbed;
}

// What was split off while the copy was away is no longer its own, and nobody else here has it:
// CopyKeeper of the node begins no copy of keys that another one still holds.
void add_split_off(model::ShardId shard, model::ShardBounds held, const std::string& upper,
                   std::vector<port::FamilyRange>& ranges) {
  if (upper.empty() || !held.holds(upper)) {
    return;
  }
  held.lower = upper;
  for (port::FamilyRange& range : kv::ranges_of(shard, held)) {
    if (range.family == port::Family::data || range.family == port::Family::history) {
      ranges.push_back(std::move(range));
    }
  }
}

}  // namespace

Replaced replaced_by(Context& context, model::ShardId shard, const model::ShardBounds& incoming) {
  Replaced replaced{.ranges = kv::ranges_of(shard, incoming), .merged = {}};
  for (const model::ShardId each : context.shards()) {
    const kv::StateMachine& state = context.find(each)->state_machine();
    if (!state.bounds().has_value() || is_absorbed(state) || !overlap(*state.bounds(), incoming)) {
      continue;
    }
    add_split_off(each, *state.bounds(), incoming.upper, replaced.ranges);
    if (each != shard) {
      replaced.merged.push_back(each);
    }
  }
  return replaced;
}

// What a shard has lost or gained raises its epoch, and that of whoever has the keys now. A shard
// keeps its lower bound as long as it exists, so one that begins inside a later state was merged,
// wherever its copy here believes that it ends.
bool may_replace(Context& context, model::ShardId shard, const model::ShardBounds& incoming) {
  const auto is_of_the_past = [&](model::ShardId other) {
    const model::ShardBounds& theirs = *context.find(other)->state_machine().bounds();
    return !context.is_damaged() && theirs.epoch < incoming.epoch && theirs.lower > incoming.lower;
  };
  // A child that is not open is not among those. A damaged engine needs its snapshot first.
  if (context.awaits_child() && !context.is_damaged()) {
    return false;
  }
  return !is_absorbed(context.find(shard)->state_machine()) &&
         std::ranges::all_of(replaced_by(context, shard, incoming).merged, is_of_the_past);
}

void keep_absorbed(Context& context, model::ShardId shard, const model::ShardBounds& incoming,
                   port::WriteBatch& batch) {
  for (const model::ShardId each : context.shards()) {
    const kv::StateMachine& state = context.find(each)->state_machine();
    if (!is_absorbed(state)) {
      continue;
    }
    const model::ShardId left = state.freeze()->left;
    if (overlap(*state.bounds(), incoming) || left == shard) {
      state.put_absorbed(batch);
    }
  }
}

}  // namespace ostraka::store
