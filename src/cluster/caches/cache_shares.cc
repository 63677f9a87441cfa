#include "cluster/caches/cache_shares.h"

#include "codec/txn/transaction.h"
#include "model/cache_lookup.h"
#include "model/shard.h"
#include "replication/replica/replica.h"
#include "storage/kv/evictor.h"

#include <algorithm>
#include <vector>

namespace ostraka::cluster {
namespace {

struct LimitedDatabase {
  model::KeyspaceId keyspace;
  std::uint32_t number = 0;
  model::CacheRecord record;
  CacheLayout layout = {};
};
// Only the meta shard holds more than one database.
using LimitedShards = std::multimap<model::ShardId, LimitedDatabase>;

// The shards that this node leads, of the databases that have a record.
LimitedShards limited_shards(const store::Store& store, const model::Directory& directory) {
  LimitedShards limited;
  const auto add_if_led = [&](model::ShardId shard, const LimitedDatabase& database) {
    if (store.leads(shard)) {
      limited.emplace(shard, database);
    }
  };
  for (const model::CacheRecord& record : directory.caches) {
    if (const model::KeyspaceId own = record.id.keyspace; !model::is_partitioned(own)) {
      add_if_led(model::kMetaShard, {own, own.value() - 1, record});
    }
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      // The target of a migration needs its share when it opens.
      if (model::cache_id_of(keyspace) != record.id ||
          (is_hidden(keyspace) && keyspace.phase != model::MigrationPhase::filling)) {
        continue;
      }
      const CacheLayout layout = cache_layout_of(directory, keyspace);
      const auto shards = std::ranges::equal_range(
          directory.shards, keyspace.id, {},
          [](const model::ShardRecord& each) { return each.bounds.keyspace; });
      for (const model::ShardRecord& shard : shards) {
        add_if_led(shard.id, {keyspace.id, keyspace.database, record, layout});
      }
    }
  }
  return limited;
}

bool can_have_share(model::ShardId shard, const kv::StateMachine& state) {
  return (shard == model::kMetaShard || state.bounds().has_value()) && !state.freeze().has_value();
}

class CacheShareSetting final : public ShardSetting {
 public:
  explicit CacheShareSetting(store::Store& store) : store_(store) {}

  void follow(const model::Directory& directory) override {
    wanted_ = limited_shards(store_, directory);
  }

  [[nodiscard]] std::vector<model::ShardId> shards() const override {
    std::vector<model::ShardId> ids;
    for (auto at = wanted_.begin(); at != wanted_.end(); at = wanted_.upper_bound(at->first)) {
      ids.push_back(at->first);
    }
    return ids;
  }

  [[nodiscard]] Correction correction_for(model::ShardId shard,
                                          replica::Replica& leader) const override {
    const kv::StateMachine& state = leader.state_machine();
    if (!can_have_share(shard, state)) {
      return Later();
    }
    for (auto [at, end] = wanted_.equal_range(shard); at != end; ++at) {
      const LimitedDatabase& database = at->second;
      const codec::CacheShardStatus status = state.evictor().status_of(database.keyspace);
      const codec::SetCacheLimitStep step =
          limit_step_for(database.record, database.layout, database.keyspace, status);
      if (step.version > status.version ||
          (step.version == status.version && step.share != status.share)) {
        const codec::Operation operation = step.encode();
        return Write{codec::command_of({&operation, 1})};
      }
    }
    return Nothing();
  }

 private:
  store::Store& store_;
  LimitedShards wanted_;
};

}  // namespace

std::unique_ptr<ShardSetting> cache_share_setting(store::Store& store) {
  return std::make_unique<CacheShareSetting>(store);
}

std::map<std::uint32_t, CacheUsage> led_cache_usage(store::Store& store,
                                                    router::ClusterRouter& router) {
  std::map<std::uint32_t, CacheUsage> usage;
  for (const auto& [shard, database] : limited_shards(store, router.map().directory())) {
    replica::Replica* const leader = store.find(shard);
    if (leader == nullptr) {
      continue;
    }
    const kv::StateMachine& state = leader->state_machine();
    const auto serving = router.database(database.number);
    if (!can_have_share(shard, state) || !serving.has_value() ||
        serving->keyspace != database.keyspace) {
      continue;
    }
    const codec::CacheShardStatus status = state.evictor().status_of(database.keyspace);
    if (status.share.bytes != 0) {
      usage[database.number].add(status);
    }
  }
  return usage;
}

}  // namespace ostraka::cluster
