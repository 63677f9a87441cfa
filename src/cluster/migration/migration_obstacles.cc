#include "cluster/migration/migration_obstacles.h"

#include "cluster/migration/migration_records.h"
#include "codec/cluster/migration_fence.h"
#include "model/labels.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace ostraka::cluster {
namespace {

// As for an unsafe recovery: a node that was seen more recently may only be restarting.
constexpr base::Duration kSilenceOfLoss = base::Duration::seconds(30);

// Null for a node that was removed.
const placement::NodeInfo* member_with_id(const placement::ClusterInfo& cluster_info,
                                          model::NodeId node) {
  const auto found = std::ranges::find(cluster_info.nodes, node, &placement::NodeInfo::id);
  return found == cluster_info.nodes.end() ? nullptr : &*found;
}

// The directory also lists read replicas, which are no part of a quorum.
std::vector<model::NodeId> nodes_that_may_vote(const model::ShardRecord& shard,
                                               const placement::ClusterInfo& cluster_info) {
  const auto keyspace =
      std::ranges::find(cluster_info.keyspaces, shard.bounds.keyspace, &model::KeyspaceRecord::id);
  std::vector<model::NodeId> voters;
  for (const model::ReplicaNode& each : shard.replica_nodes) {
    const placement::NodeInfo* const member = member_with_id(cluster_info, each.node);
    if (member == nullptr || keyspace == cluster_info.keyspaces.end() ||
        !keyspace->read_replicas.contains(model::zone_in(member->labels))) {
      voters.push_back(each.node);
    }
  }
  return voters;
}

std::string wait_text(codec::MigrationWait wait) {
  switch (wait) {
    case codec::MigrationWait::transactions:
      return "a transaction has not ended, perhaps because another keyspace is unavailable";
    case codec::MigrationWait::writes:
      return "clients change data as fast as it is copied, so the cutover would pause them for "
             "long: write less, and do not rename or copy large keys";
    case codec::MigrationWait::none:
      break;
  }
  return {};
}

std::string cancellation_text(const model::KeyspaceRecord& keyspace, model::ShardId unavailable,
                              const placement::ClusterInfo& cluster_info) {
  if (is_switching(keyspace.phase)) {
    return fmt::format(
        "shard {} is unavailable, so the change is completed if the copy has all keys, and "
        "cancelled otherwise",
        unavailable.value());
  }
  std::string text = fmt::format(
      "the change is cancelled, but shard {} is unavailable: start its nodes, or run 'ostraka "
      "shard recover' if they are lost",
      unavailable.value());
  const auto copy = std::ranges::find(cluster_info.keyspaces, keyspace.succession.target,
                                      &model::KeyspaceRecord::id);
  if (copy != cluster_info.keyspaces.end() && is_migrating(*copy)) {
    text += fmt::format("; the unfinished copy is kept as '{}' until then", copy->name);
  }
  return text;
}

}  // namespace

std::set<model::ShardId> unavailable_shards(const placement::ClusterInfo& cluster_info,
                                            model::KeyspaceId keyspace) {
  const auto is_down = [&cluster_info](const placement::ReplicaInfo& replica) {
    const placement::NodeInfo* const member = member_with_id(cluster_info, replica.node);
    return member == nullptr || !member->alive;
  };
  std::set<model::ShardId> shards;
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    if (shard.keyspace == keyspace && shard.leader.is_none() &&
        (shard.replicas.empty() || std::ranges::any_of(shard.replicas, is_down))) {
      shards.insert(shard.id);
    }
  }
  return shards;
}

ShardOutage outage_of(const model::Directory& directory, const placement::ClusterInfo& cluster_info,
                      model::KeyspaceId keyspace,
                      const std::function<base::Duration(model::NodeId)>& silence,
                      base::Duration dead_after) {
  const auto is_gone = [&](model::NodeId node) {
    return member_with_id(cluster_info, node) == nullptr ||
           silence(node) >= std::min(kSilenceOfLoss, dead_after);
  };
  const auto is_silent_member = [&cluster_info](model::NodeId node) {
    const placement::NodeInfo* const member = member_with_id(cluster_info, node);
    return member != nullptr && !member->alive;
  };
  ShardOutage outage{.unavailable = unavailable_shards(cluster_info, keyspace)};
  for (const model::ShardRecord& shard : directory.shards) {
    if (!outage.unavailable.contains(shard.id)) {
      continue;
    }
    const std::vector<model::NodeId> voters = nodes_that_may_vote(shard, cluster_info);
    const auto gone = std::ranges::count_if(voters, is_gone);
    if (shard.primary_config ? is_gone(shard.primary_config->primary) &&
                                   std::ranges::all_of(shard.primary_config->backups, is_gone)
                             : 2 * gone >= std::ssize(voters)) {
      outage.lost.insert(shard.id);
      if (std::ranges::none_of(shard.replica_nodes, is_silent_member, &model::ReplicaNode::node)) {
        outage.removed.insert(shard.id);
      }
    }
  }
  return outage;
}

model::NodeId absent_holder(const placement::ClusterInfo& cluster_info,
                            model::KeyspaceId keyspace) {
  const std::set<model::ShardId> unavailable = unavailable_shards(cluster_info, keyspace);
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    if (!unavailable.contains(shard.id)) {
      continue;
    }
    for (const placement::ReplicaInfo& replica : shard.replicas) {
      const placement::NodeInfo* const member = member_with_id(cluster_info, replica.node);
      if (member != nullptr && member->away) {
        return replica.node;
      }
    }
  }
  return {};
}

std::string obstacle_text(const model::KeyspaceRecord& keyspace,
                          const placement::ClusterInfo& cluster_info) {
  const std::optional<codec::MigrationProgress> progress =
      codec::decode_progress(keyspace.progress);
  if (!is_migrating(keyspace) || !progress.has_value()) {
    return {};
  }
  const std::set<model::ShardId> sources = unavailable_shards(
      cluster_info, is_source(keyspace.phase) ? keyspace.id : model::KeyspaceId());
  if (progress->is_rolled_back) {
    return sources.empty() ? std::string()
                           : cancellation_text(keyspace, *sources.begin(), cluster_info);
  }
  const std::string cancel = fmt::format("run 'ostraka keyspace alter {} --cancel'", keyspace.name);
  const std::set<model::ShardId> targets = unavailable_shards(
      cluster_info, is_source(keyspace.phase) ? keyspace.succession.target : keyspace.id);
  if (!targets.empty()) {
    return fmt::format("the new shard {} is unavailable: start its nodes, or {}",
                       targets.begin()->value(), cancel);
  }
  if (!sources.empty() && progress->is_replacement) {
    return fmt::format(
        "shard {} is unavailable: start its nodes, or stop them for good and remove them with "
        "'ostraka node remove NAME --force'",
        sources.begin()->value());
  }
  if (!sources.empty()) {
    return fmt::format("shard {} is unavailable: start its nodes, or {}", sources.begin()->value(),
                       cancel);
  }
  const std::string wait = wait_text(progress->wait);
  return wait.empty() ? wait : fmt::format("{}; to give up, {}", wait, cancel);
}

}  // namespace ostraka::cluster
