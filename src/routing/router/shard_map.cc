#include "routing/router/shard_map.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::router {

ShardMap::ShardMap(model::Directory directory) : directory_(std::move(directory)) {
  std::erase_if(directory_.shards,
                [](const model::ShardRecord& shard) { return shard.expected || shard.merged; });
  by_id_.reserve(directory_.shards.size());
  for (std::size_t i = 0; i < directory_.shards.size(); ++i) {
    by_id_.emplace_back(directory_.shards[i].id, i);
  }
  std::ranges::sort(by_id_);
  for (std::size_t i = 0; i < directory_.keyspaces.size(); ++i) {
    if (!is_hidden(directory_.keyspaces[i])) {
      databases_.emplace(directory_.keyspaces[i].database, i);
    }
    has_commit_waits_ |= directory_.keyspaces[i].commit_wait_ms != 0;
    has_etcd_keyspaces_ |= directory_.keyspaces[i].api == model::KeyspaceApi::etcd;
  }
}

std::vector<model::ShardRecord> ShardMap::apply(ShardMapPatch patch) {
  std::vector<model::ShardRecord>& shards = directory_.shards;
  const auto first = shards.begin() + static_cast<std::ptrdiff_t>(patch.first);
  const auto last = first + static_cast<std::ptrdiff_t>(patch.count);
  std::vector<model::ShardRecord> old(std::make_move_iterator(first),
                                      std::make_move_iterator(last));
  const bool has_same_ids =
      std::ranges::equal(old, patch.shards, {}, &model::ShardRecord::id, &model::ShardRecord::id);
  const std::size_t count = patch.shards.size();
  if (count > patch.count) {
    shards.insert(last, count - patch.count, model::ShardRecord());
  } else {
    shards.erase(first + static_cast<std::ptrdiff_t>(count), last);
  }
  std::ranges::move(patch.shards, shards.begin() + static_cast<std::ptrdiff_t>(patch.first));
  if (has_same_ids) {
    return old;
  }
  std::erase_if(by_id_, [&patch](const auto& each) {
    return each.second >= patch.first && each.second < patch.first + patch.count;
  });
  for (auto& [id, index] : by_id_) {
    index = index < patch.first ? index : index + count - patch.count;
  }
  for (std::size_t i = patch.first; i < patch.first + count; ++i) {
    const std::pair entry(shards[i].id, i);
    by_id_.insert(std::ranges::lower_bound(by_id_, entry), entry);
  }
  return old;
}

void ShardMap::copy_orders(const model::Directory& directory) {
  directory_.next_shard = directory.next_shard;
  directory_.orders = directory.orders;
}

const model::ShardRecord* ShardMap::shard(model::ShardId id) const {
  const auto at =
      std::ranges::lower_bound(by_id_, id, {}, &std::pair<model::ShardId, std::size_t>::first);
  return at == by_id_.end() || at->first != id ? nullptr : &directory_.shards[at->second];
}

const model::KeyspaceRecord* ShardMap::keyspace(model::KeyspaceId id) const {
  const auto at =
      std::ranges::lower_bound(directory_.keyspaces, id, {}, &model::KeyspaceRecord::id);
  return at == directory_.keyspaces.end() || at->id != id ? nullptr : &*at;
}

const model::KeyspaceRecord* ShardMap::database(std::uint32_t number) const {
  const auto at = databases_.find(number);
  return at == databases_.end() ? nullptr : &directory_.keyspaces[at->second];
}

const model::KeyspaceRecord* ShardMap::named(std::string_view name) const {
  const auto at = std::ranges::find(directory_.keyspaces, name, &model::KeyspaceRecord::name);
  return at == directory_.keyspaces.end() || is_hidden(*at) ? nullptr : &*at;
}

std::span<const model::ShardRecord> ShardMap::shards(model::KeyspaceId keyspace) const {
  const auto found = std::ranges::equal_range(
      directory_.shards, keyspace, {},
      [](const model::ShardRecord& shard) { return shard.bounds.keyspace; });
  return {found.begin(), found.end()};
}

const model::ShardRecord* ShardMap::find(model::KeyspaceId keyspace,
                                         base::ByteView position) const {
  const std::span<const model::ShardRecord> all = shards(keyspace);
  const auto behind = std::ranges::upper_bound(
      all, position, {},
      [](const model::ShardRecord& shard) { return base::ByteView(shard.bounds.lower); });
  return behind == all.begin() ? nullptr : &*std::prev(behind);
}

}  // namespace ostraka::router
