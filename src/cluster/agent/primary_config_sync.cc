#include "cluster/agent/primary_config_sync.h"

#include "cluster/controller/unsafe_recovery.h"
#include "port/task/wait.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::cluster {
namespace {

// A replica repeats its request several times within this period. Older requests are dropped:
// otherwise a backup that was partitioned would depose its primary just as they reconnect.
constexpr base::Duration kConfigRequestAgeMax = base::Duration::milliseconds(300);

}  // namespace

void PrimaryConfigSync::stop() {
  is_stopped_ = true;
  tasks_.cancel();
}

void PrimaryConfigSync::on_directory(const model::Directory& directory) {
  std::erase_if(known_,
                [this](const auto& each) { return parts_.store.find(each.first) == nullptr; });
  for (const model::ShardRecord& shard : directory.shards) {
    on_shard(shard);
  }
}

void PrimaryConfigSync::on_shard(const model::ShardRecord& shard) {
  if (shard.primary_config &&
      (parts_.store.find(shard.id) != nullptr ||
       std::ranges::find(shard.replica_nodes, parts_.self, &model::ReplicaNode::node) !=
           shard.replica_nodes.end())) {
    learn(shard.id, shard.primary_config);
  }
}

void PrimaryConfigSync::learn(model::ShardId shard, const Shared& primary_config) {
  Shared& known = known_[shard];
  if (known == nullptr || known->serial < primary_config->serial) {
    known = primary_config;
  }
}

void PrimaryConfigSync::notify_replicas() {
  for (const auto& [shard, primary_config] : known_) {
    // A salvaged replica must not act on a configuration of the old cluster.
    if (replica::Replica* copy = parts_.store.find(shard);
        copy != nullptr && !store::is_salvaged(copy->state_machine())) {
      copy->set_primary_config(primary_config, *this);
    }
  }
}

std::vector<model::ShardId> PrimaryConfigSync::shards() const {
  std::vector<model::ShardId> shards;
  shards.reserve(known_.size());
  for (const auto& [shard, primary_config] : known_) {
    shards.push_back(shard);
  }
  return shards;
}

void PrimaryConfigSync::on_wanted(model::ShardId shard,
                                  std::shared_ptr<const model::PrimaryConfig> primary_config) {
  config_requests_[shard] = {.primary_config = std::move(primary_config),
                             .at = parts_.executor.now()};
  if (tasks_.empty() && !is_stopped_) {
    tasks_.spawn(serve_requests());
  }
}

port::Task<> PrimaryConfigSync::serve_requests() {
  while (true) {
    // Replicas are notified in a separate turn, because the meta shard may be applying an entry.
    co_await port::delay(base::Duration());
    notify_replicas();
    if (config_requests_.empty()) {
      co_return;
    }
    co_await record_batch();
  }
}

port::Task<> PrimaryConfigSync::record_batch() {
  base::Result<ReadDirectory> now = co_await parts_.directory.read();
  if (!now.has_value()) {
    config_requests_.clear();
    co_return;
  }
  on_directory(now->directory);
  const std::map<model::ShardId, ConfigRequest> wishes = std::exchange(config_requests_, {});
  std::map<model::ShardId, ConfigRequest> due;
  DirectoryChange change;
  for (const model::ShardRecord& shard : now->directory.shards) {
    const auto wish = wishes.find(shard.id);
    if (wish != wishes.end() && shard.primary_config && !is_recovered(now->directory, shard.id) &&
        wish->second.primary_config->serial == shard.primary_config->serial + 1 &&
        parts_.executor.now() - wish->second.at <= kConfigRequestAgeMax) {
      model::ShardRecord next = shard;
      next.primary_config = {wish->second.primary_config};
      change.put(next);
      due.insert(*wish);
    }
  }
  if (due.empty()) {
    co_return;
  }
  const base::Status status = co_await parts_.directory.change(*std::move(now), std::move(change));
  if (status.has_value()) {
    for (const auto& [shard, wish] : due) {
      learn(shard, wish.primary_config);
      log_config(shard, *wish.primary_config);
    }
  } else if (status.error().code == base::ErrorCode::stale_epoch) {
    config_requests_.merge(due);  // an unrelated record has changed: retry
  }
}

void PrimaryConfigSync::log_config(model::ShardId shard,
                                   const model::PrimaryConfig& recorded) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto name_of = [&members](model::NodeId node) {
    const auto at = std::ranges::find(members, node, &model::Member::id);
    return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
  };
  std::string text = fmt::format("shard {}: in epoch {} the primary is {}", shard.value(),
                                 recorded.epoch.value(), name_of(recorded.primary));
  text += recorded.backups.empty() ? ", alone" : ", followed by";
  for (const model::NodeId backup : recorded.backups) {
    text += " " + name_of(backup);
  }
  parts_.log.write(
      recorded.backups.size() < recorded.backups_wanted() ? LogLevel::warning : LogLevel::info,
      text);
}

}  // namespace ostraka::cluster
