#include "cluster/directory/reported_bounds.h"

#include "cluster/directory/keyspace_definition.h"

#include <cstddef>
#include <span>
#include <string>

namespace ostraka::cluster {
namespace {

// An empty upper bound is the end of the keyspace.
bool is_after(const std::string& upper, const std::string& other) {
  return !other.empty() && (upper.empty() || upper > other);
}

// Whether a record after `left` begins at `upper`, or the records end before it. Otherwise the
// directory lacks a split that preceded the merge, and the keys from `upper` on would have no
// shard.
bool is_known_boundary(const std::vector<model::ShardRecord>& shards, std::size_t left,
                       const std::string& upper) {
  bool is_inside_a_shard = false;
  for (const model::ShardRecord& shard : std::span(shards).subspan(left + 1)) {
    if (shard.bounds.keyspace != shards[left].bounds.keyspace ||
        is_after(shard.bounds.lower, upper)) {
      break;
    }
    if (!shard.merged && shard.bounds.lower == upper) {
      return true;
    }
    is_inside_a_shard |= !shard.merged && !shard.expected && is_after(shard.bounds.upper, upper);
  }
  return !is_inside_a_shard;
}

// The shard at `left` now extends to `upper`, so the shards in between were merged into it.
void take_neighbours(std::vector<model::ShardRecord>& shards, std::size_t left,
                     const std::string& upper) {
  model::ShardRecord* last = nullptr;
  for (std::size_t i = left + 1; i < shards.size(); ++i) {
    model::ShardRecord& shard = shards[i];
    if (shard.merged) {
      continue;  // it may start at the same key as an expected shard, and sort before it
    }
    const bool is_in = shard.bounds.keyspace == shards[left].bounds.keyspace &&
                       is_after(upper, shard.bounds.lower);
    if (shard.expected && !is_in && last != nullptr && shard.bounds.lower == upper &&
        is_after(last->bounds.upper, upper)) {
      // This shard was split from the last absorbed shard just before the freeze.
      shard.bounds.upper = last->bounds.upper;
      shard.bounds.epoch = last->bounds.epoch.next();
      shard.expected = false;
    }
    if (!is_in) {
      break;
    }
    if (!shard.expected) {
      shard.merged = true;
      last = &shard;
    }
  }
}

// Whether the records after `left` list a shard that never existed. The controller of cluster
// version 3 could confirm the wrong one of two expected splits; the other child then stayed
// expected although it exists and reports.
bool hides_a_split(const std::vector<model::ShardRecord>& shards, std::size_t left,
                   const std::string& upper,
                   const std::map<model::ShardId, ReceivedShardReport>& heard) {
  if (left + 2 >= shards.size() || !is_after(upper, shards[left].bounds.upper)) {
    return false;
  }
  const model::ShardRecord& phantom = shards[left + 1];
  const model::ShardRecord& real = shards[left + 2];
  return !phantom.expected && !phantom.merged && !heard.contains(phantom.id) &&
         phantom.bounds.epoch == shards[left].bounds.epoch && real.expected &&
         real.bounds.keyspace == shards[left].bounds.keyspace && real.bounds.lower == upper &&
         heard.contains(real.id);
}

}  // namespace

void take_bounds(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard) {
  for (std::size_t i = 0; i < shards.size(); ++i) {
    model::ShardBounds& bounds = shards[i].bounds;
    const auto at = heard.find(shards[i].id);
    if (shards[i].expected || shards[i].merged || at == heard.end() ||
        !at->second.report.upper.has_value() || at->second.report.epoch < bounds.epoch) {
      continue;
    }
    const ShardReport& report = at->second.report;
    if (report.epoch == bounds.epoch && !hides_a_split(shards, i, *report.upper, heard)) {
      continue;
    }
    if (is_after(*report.upper, bounds.upper) && is_known_boundary(shards, i, *report.upper)) {
      take_neighbours(shards, i, *report.upper);
    } else if (*report.upper != bounds.upper) {
      continue;  // a split, or a merge that the directory cannot explain yet
    }
    bounds.upper = *report.upper;
    bounds.epoch = report.epoch;
  }
}

void take_splits(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard) {
  for (model::ShardRecord& child : shards) {
    model::ShardRecord* parent = child.expected ? parent_of(child, shards) : nullptr;
    if (parent == nullptr) {
      continue;
    }
    const auto at = heard.find(parent->id);
    if (at == heard.end() || at->second.report.epoch <= parent->bounds.epoch) {
      continue;
    }
    // Cluster version 2 reports no upper bound, but it has no merges either.
    if (at->second.report.upper.value_or(child.bounds.lower) == child.bounds.lower) {
      finish_split(*parent, child);
    }
  }
}

model::ShardRecord* parent_of(const model::ShardRecord& child,
                              std::vector<model::ShardRecord>& shards) {
  for (model::ShardRecord& shard : shards) {
    if (!shard.expected && !shard.merged && shard.bounds.keyspace == child.bounds.keyspace &&
        shard.bounds.holds(child.bounds.lower)) {
      return &shard;
    }
  }
  return nullptr;
}

}  // namespace ostraka::cluster
