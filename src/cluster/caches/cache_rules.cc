#include "cluster/caches/cache_rules.h"

#include "cluster/version_check.h"
#include "codec/cluster/position.h"
#include "codec/cluster/slot_count.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::cluster {
namespace {

std::uint64_t share_of(std::uint64_t limit, const CacheLayout& layout,
                       const codec::CacheShardStatus& shard) {
  if (!layout.is_by_slots) {
    return limit / layout.shards;
  }
  const std::uint64_t slots = codec::slots_between(shard.lower, shard.upper);
  return (limit / codec::kSlots * slots) + (limit % codec::kSlots * slots / codec::kSlots);
}

std::unexpected<base::Error> no_limit_for(const char* kind, const char* reason) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("{} keyspace cannot have a size limit: {}", kind, reason));
}

}  // namespace

base::Status check_cache_change(const model::KeyspaceRecord* keyspace,
                                model::ClusterVersion version) {
  OSTRAKA_TRY(require_version(version, model::kClusterVersionCaches, "size limits need"));
  if (keyspace == nullptr) {
    return {};
  }
  if (keyspace->api == model::KeyspaceApi::etcd) {
    return no_limit_for("an etcd", "its clients rely on keys staying until they are deleted");
  }
  if (!model::descriptor_of(keyspace->replication).has_shards) {
    return no_limit_for("a leaderless", "it has no leader to choose the keys to evict");
  }
  if (keyspace->sites.is_multi_leader()) {
    return no_limit_for("a multi-leader", "an eviction would delete the key at every site");
  }
  if (!keyspace->store.empty()) {
    return no_limit_for("a shared-storage",
                        "each replica would have to read all keys to measure it");
  }
  // A shard that is being filled is not asked whether it has the change, and could keep evicting.
  if (keyspace->phase != model::MigrationPhase::serving) {
    return base::fail(
        base::ErrorCode::busy,
        fmt::format("database {} is being resharded: change its size limit afterwards",
                    keyspace->database));
  }
  return {};
}

// With `split_tags`, a shard may have only a part of a slot.
CacheLayout cache_layout_of(const model::Directory& directory,
                            const model::KeyspaceRecord& keyspace) {
  const auto shards =
      std::ranges::equal_range(directory.shards, keyspace.id, {},
                               [](const model::ShardRecord& each) { return each.bounds.keyspace; });
  const auto serving = std::ranges::count_if(
      shards, [](const model::ShardRecord& each) { return !each.expected && !each.merged; });
  return {.is_by_slots = keyspace.partition == model::Partition::slots && !keyspace.split_tags,
          .shards = std::max<std::size_t>(static_cast<std::size_t>(serving), 1)};
}

codec::SetCacheLimitStep limit_step_for(const model::CacheRecord& record, const CacheLayout& layout,
                                        model::KeyspaceId keyspace,
                                        const codec::CacheShardStatus& shard) {
  model::CacheLimit share = record.limit;
  if (share.bytes != 0) {  // a share of 0 would mean no limit
    share.bytes = std::max<std::uint64_t>(share_of(share.bytes, layout, shard), 1);
  }
  return {.keyspace = keyspace,
          .position = shard.lower,
          .version = record.version,
          .share = share,
          .epoch = shard.epoch};
}

}  // namespace ostraka::cluster
