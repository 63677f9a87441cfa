#include "cluster/membership/removal_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

struct Removal {
  const model::Member& member;
  bool is_silent = false;
  std::set<model::NodeId> staying = {};  // other members that answer
};

// A shard's record, followed by those of its expected children.
using Records = std::vector<const model::ShardRecord*>;

bool has_replica(const placement::ShardInfo& shard, model::NodeId node) {
  return std::ranges::count(shard.replicas, node, &placement::ReplicaInfo::node) > 0;
}

// Adds, as learners, the replicas that only the directory lists. The directory lists a replica
// before its group admits it, and the group may have admitted and promoted it since the last report
// that reached this node. An expected child has no entry in ClusterInfo, but may exist already.
placement::ShardInfo with_listed_replicas(placement::ShardInfo shard, const Records& records) {
  for (const model::ShardRecord* record : records) {
    for (const model::ReplicaNode& listed : record->replica_nodes) {
      if (!has_replica(shard, listed.node)) {
        shard.replicas.push_back({.node = listed.node, .voter = false});
      }
    }
  }
  return shard;
}

bool votes(const placement::ShardInfo& shard, model::NodeId node) {
  return std::ranges::any_of(shard.replicas, [node](const placement::ReplicaInfo& replica) {
    return replica.voter && replica.node == node;
  });
}

std::string need_of_primary_backup(const Removal& removal, const model::ShardRecord& record,
                                   const model::Replication& wanted) {
  const auto stays = [&removal](model::NodeId node) { return removal.staying.contains(node); };
  const model::PrimaryConfig& primary_config = *record.primary_config;
  // An in-sync replica may have asked to continue alone just before it fell silent. That request
  // can still commit after this check, and the removal would then take the only complete replica.
  // While the rules change, a shard in protection mode may drop backups too.
  if (removal.is_silent && primary_config.names(removal.member.id) &&
      !(model::has_mode(primary_config.rules, model::BackupMode::protection) &&
        primary_config.rules == wanted)) {
    return fmt::format("'{}' is still an in-sync replica of shard {}", removal.member.name,
                       record.id.value());
  }
  // Only in-sync replicas have every write. While the member answers, that set can change.
  if (removal.is_silent &&
      (stays(primary_config.primary) || std::ranges::any_of(primary_config.backups, stays))) {
    return {};
  }
  return fmt::format(
      "'{}' has a replica of shard {}, which uses primary-backup or chain replication",
      removal.member.name, record.id.value());
}

std::string need_of_consensus(const Removal& removal, const placement::ShardInfo& shard,
                              std::size_t replicas_wanted) {
  if (shard.leader.is_none()) {  // ClusterInfo then counts every replica as a voter
    return fmt::format("'{}' has a replica of shard {}, which has no leader", removal.member.name,
                       shard.id.value());
  }
  const auto voters = std::ranges::count(shard.replicas, true, &placement::ReplicaInfo::voter);
  const auto left = std::ranges::count_if(shard.replicas, [&removal](const auto& replica) {
    return replica.voter && removal.staying.contains(replica.node);
  });
  if (votes(shard, removal.member.id) && 2 * left <= voters) {
    return fmt::format(
        "without '{}' shard {} would have {} of its {} replicas, which is not a majority",
        removal.member.name, shard.id.value(), left, voters);
  }
  // Log-only replicas may have discarded entries that a lagging full replica lacks.
  const auto is_full_voter = [](const auto& replica) { return replica.voter && !replica.log_only; };
  const auto full_left = std::ranges::count_if(shard.replicas, [&](const auto& replica) {
    return is_full_voter(replica) && removal.staying.contains(replica.node);
  });
  if (2 * full_left <= voters && std::ranges::any_of(shard.replicas, [&](const auto& replica) {
        return is_full_voter(replica) && replica.node == removal.member.id;
      })) {
    return fmt::format("'{}' may be the only full replica of shard {} that has every write",
                       removal.member.name, shard.id.value());
  }
  // In a joint configuration ClusterInfo has the voters of both halves, and each needs a majority.
  if (votes(shard, removal.member.id) && replicas_wanted > 1 &&
      std::cmp_greater_equal(2 * (voters - left), replicas_wanted)) {
    return fmt::format("the voters of shard {} are changing, and it needs '{}' for a majority",
                       shard.id.value(), removal.member.name);
  }
  // ClusterInfo can be seconds old, and a voter change may be in progress.
  if (voters == 1 || replicas_wanted == 1) {
    return fmt::format("'{}' may be about to hold the only replica of shard {}",
                       removal.member.name, shard.id.value());
  }
  // For the same reason, each learner may have replaced a remaining voter.
  const auto gone = std::ranges::count_if(shard.replicas, [&removal](const auto& replica) {
    return !removal.staying.contains(replica.node);
  });
  if (gone > voters - left && 2 * gone >= voters) {
    return fmt::format(
        "the voters of shard {} may be changing, and it may need '{}' for a majority",
        shard.id.value(), removal.member.name);
  }
  return {};
}

}  // namespace

std::string shard_dependency(const model::Member& member, const model::Directory& directory,
                             const placement::ClusterInfo& cluster_info,
                             const std::set<model::NodeId>& silent) {
  Removal removal{.member = member, .is_silent = silent.contains(member.id)};
  for (const placement::NodeInfo& node : cluster_info.nodes) {
    if (node.id != member.id && !silent.contains(node.id)) {
      removal.staying.insert(node.id);
    }
  }
  // The directory lists the expected children of a split right after their parent.
  std::map<model::ShardId, Records> records;
  model::ShardId parent;
  for (const model::ShardRecord& record : directory.shards) {
    parent = record.expected ? parent : record.id;
    records[parent].push_back(&record);
  }
  for (const placement::ShardInfo& reported : cluster_info.shards) {
    const Records& listed = records[reported.id];
    const placement::ShardInfo shard = with_listed_replicas(reported, listed);
    const auto keyspace =
        std::ranges::find(directory.keyspaces, shard.keyspace, &model::KeyspaceRecord::id);
    if (listed.empty() || !has_replica(shard, member.id) || keyspace == directory.keyspaces.end()) {
      continue;
    }
    std::string need = listed.front()->primary_config
                           ? need_of_primary_backup(removal, *listed.front(), keyspace->replication)
                           : need_of_consensus(removal, shard, model::voter_count_of(*keyspace));
    if (!need.empty()) {
      return need;
    }
  }
  return {};
}

std::string removal_rejection_reason(const model::Member& member, const model::Directory& directory,
                                     const placement::ClusterInfo& cluster_info,
                                     const std::set<model::NodeId>& silent,
                                     base::Duration silence) {
  const bool is_silent = silent.contains(member.id);
  if (is_silent && silence >= kLostNodeSilence) {
    return {};
  }
  const std::string need = shard_dependency(member, directory, cluster_info, silent);
  if (need.empty()) {
    return {};
  }
  return is_silent
             ? fmt::format(
                   "{}: start it; if it is permanently lost, try again when it has been silent "
                   "for {} s",
                   need, kLostNodeSilence.as_milliseconds() / 1000)
             : fmt::format("{}: 'ostraka node remove {}' moves its replicas away first", need,
                           member.name);
}

}  // namespace ostraka::cluster
