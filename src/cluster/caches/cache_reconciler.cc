#include "cluster/caches/cache_reconciler.h"

#include "model/cache_lookup.h"
#include "model/shard.h"
#include "replication/replica/replica.h"
#include "storage/kv/evictor.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

// Each correction is a log write and wakes a quiesced shard.
constexpr std::size_t kShareCorrectionsMax = 64;
constexpr base::Duration kShareCorrectionLimit = base::Duration::seconds(1);

}  // namespace

void CacheReconciler::visit_led_shards(const std::function<void(const LedShard&)>& visit) const {
  const auto visit_if_led = [&](LedShard shard) {
    if (parts_.store.leads(shard.id)) {
      const kv::StateMachine& state = parts_.store.find(shard.id)->state_machine();
      if ((shard.id == model::kMetaShard || state.bounds().has_value()) &&
          !state.freeze().has_value()) {
        shard.status = state.evictor().status_of(shard.keyspace);
        visit(shard);
      }
    }
  };
  const router::ShardMap& map = parts_.router.map();
  for (const model::CacheRecord& record : map.directory().caches) {
    if (const model::KeyspaceId own = record.id.keyspace; !model::is_partitioned(own)) {
      visit_if_led({model::kMetaShard, own, own.value() - 1, record});
    }
    if (const model::KeyspaceRecord* keyspace = model::keyspace_of(map.directory(), record.id)) {
      const CacheLayout layout = cache_layout_of(map.directory(), *keyspace);
      for (const model::ShardRecord& shard : map.shards(keyspace->id)) {
        visit_if_led({shard.id, keyspace->id, keyspace->database, record, layout});
      }
    }
  }
}

// A shard is checked again at each tick, so the result of a correction is ignored.
void CacheReconciler::tick() {
  std::vector<std::pair<model::ShardId, codec::CommandBuilder>> corrections;
  visit_led_shards([&](const LedShard& shard) {
    const codec::SetCacheLimitStep step =
        limit_step_for(shard.record, shard.layout, shard.keyspace, shard.status);
    const bool differs = step.version > shard.status.version ||
                         (step.version == shard.status.version && step.share != shard.status.share);
    if (differs && in_flight_.size() < kShareCorrectionsMax && in_flight_.insert(shard.id).second) {
      corrections.emplace_back(shard.id, codec::CommandBuilder()).second.add(step.encode());
    }
  });
  for (auto& [shard, command] : corrections) {
    caller_.ask(std::move(command), parts_.executor.now() + kShareCorrectionLimit,
                [this, id = shard](const base::Result<std::string>&) { in_flight_.erase(id); });
  }
}

std::map<std::uint32_t, CacheUsage> CacheReconciler::led_usage() const {
  std::map<std::uint32_t, CacheUsage> usage;
  visit_led_shards([&](const LedShard& shard) {
    const auto serving = parts_.router.database(shard.database);
    if (shard.status.share.bytes != 0 && serving.has_value() &&
        serving->keyspace == shard.keyspace) {
      usage[shard.database].add(shard.status);
    }
  });
  return usage;
}

}  // namespace ostraka::cluster
