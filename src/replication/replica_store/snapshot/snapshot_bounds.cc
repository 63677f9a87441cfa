#include "replication/replica_store/snapshot/snapshot_bounds.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

void add_keys(model::ShardId shard, const model::ShardBounds& bounds,
              std::vector<port::FamilyRange>& ranges) {
  for (port::FamilyRange& range : kv::ranges_of(shard, bounds)) {
    if (range.family == port::Family::data || range.family == port::Family::history) {
      ranges.push_back(std::move(range));
    }
  }
}

// The bounds of the replicas that hold some of these keys in a later epoch, in key order.
std::vector<model::ShardBounds> newer_owners(Context& context, const model::ShardBounds& keys) {
  std::vector<model::ShardBounds> owners;
  for (const model::ShardId each : context.shards()) {
    const std::optional<model::ShardBounds>& bounds = context.find(each)->state_machine().bounds();
    if (bounds.has_value() && bounds->epoch > keys.epoch && overlap(*bounds, keys)) {
      owners.push_back(*bounds);
    }
  }
  std::ranges::sort(owners, {}, &model::ShardBounds::lower);
  return owners;
}

// Keys that were split off while the replica was away are cleared with it. No other replica should
// hold them yet (ReplicaManager and Rollback ensure that); if one does, its keys are left alone.
void add_split_off(Context& context, model::ShardId shard, model::ShardBounds held,
                   const std::string& upper, std::vector<port::FamilyRange>& ranges) {
  if (upper.empty() || !held.holds(upper)) {
    return;
  }
  held.lower = upper;
  for (const model::ShardBounds& holder : newer_owners(context, held)) {
    if (holder.lower > held.lower) {
      model::ShardBounds gap = held;
      gap.upper = holder.lower;
      add_keys(shard, gap, ranges);
    }
    if (holder.upper.empty() || (!held.upper.empty() && holder.upper >= held.upper)) {
      return;
    }
    held.lower = std::max(held.lower, holder.upper);
  }
  add_keys(shard, held, ranges);
}

}  // namespace

bool is_absorbed(const kv::StateMachine& state) {
  return state.freeze().has_value() && state.freeze()->absorbed;
}

ReplacedRanges replaced_by(Context& context, model::ShardId shard,
                           const model::ShardBounds& incoming) {
  ReplacedRanges replaced{.ranges = kv::ranges_of(shard, incoming), .merged = {}};
  for (const model::ShardId each : context.shards()) {
    const kv::StateMachine& state = context.find(each)->state_machine();
    if (!state.bounds().has_value() || is_absorbed(state) || !overlap(*state.bounds(), incoming)) {
      continue;
    }
    add_split_off(context, each, *state.bounds(), incoming.upper, replaced.ranges);
    if (each != shard) {
      replaced.merged.push_back(each);
    }
  }
  return replaced;
}

// A change of bounds raises the epoch of both the shard and the keys' new owner. A shard keeps its
// lower bound for life, so a shard that begins inside a newer shard's range was merged, whatever
// upper bound its local replica has.
bool may_replace(Context& context, model::ShardId shard, const model::ShardBounds& incoming) {
  const auto is_outdated = [&](model::ShardId other) {
    const model::ShardBounds& theirs = *context.find(other)->state_machine().bounds();
    return theirs.epoch < incoming.epoch && theirs.lower >= incoming.lower;
  };
  // The check below misses a child that is not open yet. A damaged engine needs its snapshot first.
  if (context.awaits_child() && !context.is_damaged()) {
    return false;
  }
  return !is_absorbed(context.find(shard)->state_machine()) &&
         std::ranges::all_of(replaced_by(context, shard, incoming).merged, is_outdated);
}

bool skips_merge(Context& context, model::ShardId shard, const model::ShardBounds& incoming) {
  const std::optional<model::ShardBounds>& held = context.find(shard)->state_machine().bounds();
  const bool is_newer = !held.has_value() || held->epoch < incoming.epoch;
  return std::ranges::any_of(context.shards(), [&](model::ShardId other) {
    const kv::StateMachine& state = context.find(other)->state_machine();
    return other != shard && state.bounds().has_value() && overlap(*state.bounds(), incoming) &&
           (is_newer || !is_absorbed(state));
  });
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
