#include "node/lifecycle/redundancy_wait.h"

#include "cluster/membership/members.h"
#include "cluster/placement/placement.h"
#include "model/labels.h"
#include "node/lifecycle/standby_parts.h"
#include "routing/leaderless/membership/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

struct ReplicaHosts {
  std::set<model::NodeId> members = {};
  std::size_t usable = 0;  // members that accept replicas
};

ReplicaHosts replica_hosts(const model::Configuration& committed,
                           const model::Directory& directory) {
  ReplicaHosts hosts;
  for (const model::Member& member : cluster::all_members(committed)) {
    hosts.members.insert(member.id);
    const auto record = std::ranges::find(directory.nodes, member.id, &model::NodeRecord::id);
    if (record == directory.nodes.end() ||
        !(record->draining || model::is_witness(record->labels))) {
      ++hosts.usable;
    }
  }
  return hosts;
}

// Whether no holder has been removed, and there are as many as a cluster of this size can have.
bool are_holders_complete(const std::vector<model::NodeId>& holders, std::size_t replicas,
                          const ReplicaHosts& hosts) {
  // A consensus group does not grow to an even size.
  const std::size_t possible =
      hosts.usable % 2 == 0 && hosts.usable > 0 ? hosts.usable - 1 : hosts.usable;
  return holders.size() >= (hosts.usable >= replicas ? replicas : possible) &&
         std::ranges::all_of(holders,
                             [&hosts](model::NodeId node) { return hosts.members.contains(node); });
}

// Empty if no leader has reported the shard.
std::vector<model::NodeId> reported_voters(const cluster::ShardReports& reports,
                                           model::ShardId shard) {
  std::vector<model::NodeId> voters;
  if (const cluster::ReceivedShardReport* const heard = reports.recent_report(shard)) {
    for (const cluster::ReportedReplica& replica : heard->report.replicas) {
      if (replica.votes) {
        voters.push_back(replica.node);
      }
    }
  }
  return voters;
}

bool has_all_replicas(const model::KeyspaceRecord& keyspace, const model::Directory& directory,
                      const cluster::ShardReports& reports, const ReplicaHosts& hosts) {
  if (keyspace.replication.kind == model::ReplicationKind::leaderless) {
    const base::Result<leaderless::Definition> ring = leaderless::parse_definition(keyspace);
    if (!ring.has_value()) {
      return false;
    }
    std::vector<model::NodeId> owners;
    for (const auto& [owner, step] : ring->layout.nodes(ring->layout.now)) {
      owners.push_back(owner);
    }
    return are_holders_complete(owners, keyspace.replicas, hosts);
  }
  // Witnesses do not count as hosts, so their log-only replicas are not awaited.
  const std::size_t voters =
      placement::has_log_zones(keyspace) ? keyspace.replicas : model::voter_count_of(keyspace);
  return std::ranges::all_of(directory.shards, [&](const model::ShardRecord& shard) {
    return shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged ||
           are_holders_complete(reported_voters(reports, shard.id), voters, hosts);
  });
}

// What the node waits for; empty if nothing.
std::string missing_redundancy(const NodeContext& node) {
  if (!has_applied_admission(node)) {
    return "this node has received the directory";
  }
  replica::Replica& meta_shard = *node.replica();
  const auto committed = meta_shard.state_machine().configuration();
  const model::Directory& directory = node.parts.router()->map().directory();
  const ReplicaHosts hosts = replica_hosts(*committed, directory);
  constexpr std::size_t kVotersToSurviveALoss = 3;
  if (committed->is_joint() ||
      (committed->voters.size() < kVotersToSurviveALoss &&
       hosts.members.size() >= kVotersToSurviveALoss &&
       meta_shard.cluster_version() >= model::kClusterVersionManagedVoters)) {
    return "the cluster has all its voters";
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (!has_all_replicas(keyspace, directory, node.parts.agent->reports(), hosts)) {
      return fmt::format("keyspace {} has all its replicas", keyspace.name);
    }
  }
  return {};
}

}  // namespace

RedundancyWait::RedundancyWait(NodeContext& node)
    : node_(node), timer_(node.environment.executor.make_timer([this] { check(); })) {}

void RedundancyWait::begin() {
  is_waiting_ = true;
  timer_->arm(node_.now() + kHousekeeping);
}

void RedundancyWait::check() {
  if (node_.removed || node_.failed) {
    return;
  }
  std::string missing = missing_redundancy(node_);
  if (missing.empty()) {
    is_waiting_ = false;
    node_.log(LogLevel::info, "the cluster has all its voters and replicas");
    return;
  }
  if (missing != logged_) {
    node_.log(LogLevel::info, "/ready returns 503 until " + missing);
    logged_ = std::move(missing);
  }
  timer_->arm(node_.now() + kHousekeeping);
}

}  // namespace ostraka::node
