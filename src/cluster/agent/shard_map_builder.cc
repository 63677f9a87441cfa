#include "cluster/agent/shard_map_builder.h"

#include "base/assert.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/reported_bounds.h"

#include <algorithm>
#include <span>

namespace ostraka::cluster {
namespace {

// The shards of the map that overlap the bounds, and one more on each side for a merge.
std::span<const model::ShardRecord> shards_around(const router::ShardMap& map,
                                                  const model::ShardBounds& bounds) {
  const std::span<const model::ShardRecord> all = map.shards(bounds.keyspace);
  const model::ShardRecord* const holder = map.find(bounds.keyspace, bounds.lower);
  if (holder == nullptr) {
    return {};
  }
  const auto index = static_cast<std::size_t>(holder - all.data());
  std::size_t end = index + 1;
  while (end < all.size() && model::overlap(all[end].bounds, bounds)) {
    ++end;
  }
  const std::size_t first = index == 0 ? 0 : index - 1;
  return all.subspan(first, std::min(end + 1, all.size()) - first);
}

bool begins_in(const model::ShardBounds& range, const model::ShardBounds& shard) {
  return shard.keyspace == range.keyspace && range.holds(shard.lower);
}

bool covers_exactly(std::span<const model::ShardRecord> shards, const model::ShardBounds& range) {
  const auto has_gap = [](const model::ShardRecord& left, const model::ShardRecord& right) {
    return left.bounds.upper != right.bounds.lower;
  };
  return !shards.empty() && shards.front().bounds.lower == range.lower &&
         shards.back().bounds.upper == range.upper &&
         std::ranges::adjacent_find(shards, has_gap) == shards.end();
}

bool covers_all_keys(const router::ShardMap& map) {
  return std::ranges::all_of(map.directory().keyspaces, [&map](const auto& keyspace) {
    const std::span<const model::ShardRecord> shards = map.shards(keyspace.id);
    return shards.empty() || covers_exactly(shards, {});
  });
}

}  // namespace

router::ShardMap ShardMapBuilder::build(const model::Directory& directory) {
  expected_.clear();
  model::Directory copy = directory;
  apply_reports(copy.shards);
  router::ShardMap map(std::move(copy));
  // Commands for all shards, such as FLUSHDB, would skip the keys in a gap.
  OSTRAKA_ASSERT(covers_all_keys(map) || !covers_all_keys(router::ShardMap(directory)),
                 "the reports leave no gap in the map");
  return map;
}

std::optional<router::ShardMapPatch> ShardMapBuilder::patch(const router::ShardMap& map,
                                                            const model::Directory& directory,
                                                            const model::ShardBounds& changed) {
  const std::span<const model::ShardRecord> old = shards_around(map, changed);
  if (old.empty()) {
    return std::nullopt;
  }
  model::ShardBounds range = old.front().bounds;
  range.upper = old.back().bounds.upper;
  router::ShardMapPatch patch{
      .first = static_cast<std::size_t>(old.data() - map.directory().shards.data()),
      .count = old.size()};
  auto listed = std::ranges::lower_bound(
      directory.shards, std::pair(range.keyspace, base::ByteView(range.lower)), {},
      [](const model::ShardRecord& shard) {
        return std::pair(shard.bounds.keyspace, base::ByteView(shard.bounds.lower));
      });
  for (; listed != directory.shards.end() && begins_in(range, listed->bounds); ++listed) {
    patch.shards.push_back(*listed);
  }
  std::erase_if(expected_, [&range](const auto& each) { return begins_in(range, each.second); });
  apply_reports(patch.shards);
  std::erase_if(patch.shards,
                [](const model::ShardRecord& shard) { return shard.expected || shard.merged; });
  return covers_exactly(patch.shards, range) ? std::optional(std::move(patch)) : std::nullopt;
}

const model::ShardBounds* ShardMapBuilder::expected(model::ShardId shard) const {
  const auto at = expected_.find(shard);
  return at == expected_.end() ? nullptr : &at->second;
}

void ShardMapBuilder::apply_reports(std::vector<model::ShardRecord>& shards) {
  take_bounds(shards, reports_);
  for (model::ShardRecord& shard : shards) {
    model::ShardRecord* const parent = shard.expected ? parent_of(shard, shards) : nullptr;
    if (parent != nullptr && has_leader_(shard.id)) {
      finish_split(*parent, shard);
    } else if (parent != nullptr) {
      expected_.emplace(shard.id, shard.bounds);
    }
  }
}

}  // namespace ostraka::cluster
