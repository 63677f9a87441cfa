#include "cluster/agent/primary_config_sync.h"

#include "cluster/controller/unsafe_recovery.h"
#include "model/wanted_rules.h"
#include "port/task/wait.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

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
  offers_.clear();
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.replication.kind == model::ReplicationKind::primary_backup) {
      offers_[keyspace.id] =
          std::make_shared<const model::PrimaryConfig>(model::offer_of(keyspace.replication));
    }
  }
  for (const model::ShardRecord& shard : directory.shards) {
    on_shard(shard);
  }
}

void PrimaryConfigSync::on_shard(const model::ShardRecord& shard) {
  if (shard.primary_config &&
      (parts_.store.find(shard.id) != nullptr ||
       std::ranges::find(shard.replica_nodes, parts_.self, &model::ReplicaNode::node) !=
           shard.replica_nodes.end())) {
    learn(shard);
  }
}

void PrimaryConfigSync::learn(const model::ShardRecord& shard) {
  KnownShard& known = known_[shard.id];
  if (known.primary_config == nullptr ||
      known.primary_config->serial < shard.primary_config->serial) {
    known = {.primary_config = shard.primary_config, .keyspace = shard.bounds.keyspace};
  }
}

void PrimaryConfigSync::notify_replicas() {
  for (const auto& [shard, known] : known_) {
    // A salvaged replica must not act on a configuration of the old cluster.
    if (replica::Replica* copy = parts_.store.find(shard);
        copy != nullptr && !store::is_salvaged(copy->state_machine())) {
      copy->set_primary_config(known.primary_config, *this);
      if (const auto offer = offers_.find(known.keyspace);
          offer != offers_.end() && copy->leads()) {
        copy->set_primary_config(offer->second, *this);
      }
    }
  }
}

std::vector<model::ShardId> PrimaryConfigSync::shards() const {
  std::vector<model::ShardId> shards;
  shards.reserve(known_.size());
  for (const auto& [shard, known] : known_) {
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
  std::vector<model::ShardRecord> records;
  DirectoryChange change;
  for (const model::ShardRecord& shard : now->directory.shards) {
    const auto wish = wishes.find(shard.id);
    if (wish != wishes.end() && shard.primary_config && !is_recovered(now->directory, shard.id) &&
        wish->second.primary_config->serial == shard.primary_config->serial + 1 &&
        parts_.executor.now() - wish->second.at <= kConfigRequestAgeMax) {
      const auto offer = offers_.find(shard.bounds.keyspace);
      const model::PrimaryConfig& wanted =
          offer != offers_.end() ? *offer->second : *shard.primary_config;
      model::ShardRecord& next = records.emplace_back(shard);
      next.primary_config = {std::make_shared<const model::PrimaryConfig>(model::config_to_record(
          *shard.primary_config, *wish->second.primary_config, wanted.rules))};
      change.put(next);
      due.insert(*wish);
    }
  }
  if (due.empty()) {
    co_return;
  }
  const base::Status status = co_await parts_.directory.change(*std::move(now), std::move(change));
  if (status.has_value()) {
    for (const model::ShardRecord& shard : records) {
      learn(shard);
      log_config(shard.id, *shard.primary_config);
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
