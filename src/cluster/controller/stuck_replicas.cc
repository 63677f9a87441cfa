#include "cluster/controller/stuck_replicas.h"

#include <algorithm>
#include <optional>
#include <string>

namespace ostraka::cluster {
namespace {

// A learner answers heartbeats while it receives a snapshot, so this does not limit the transfer.
constexpr base::Duration kSilenceMax = base::Duration::seconds(30);

bool is_alive(const placement::ClusterInfo& cluster_info, model::NodeId node) {
  const auto found = std::ranges::find(cluster_info.nodes, node, &placement::NodeInfo::id);
  return found != cluster_info.nodes.end() && found->alive;
}

// A voter is removed only when all others have caught up, so fault tolerance does not decrease.
std::optional<placement::Step> removal(const placement::ShardInfo& shard,
                                       const placement::ReplicaInfo& stuck, std::string reason) {
  placement::Step step;
  step.kind =
      stuck.voter ? placement::StepKind::change_voters : placement::StepKind::remove_learner;
  step.shard = shard.id;
  step.configuration = shard.configuration;
  step.node = stuck.node;
  step.reason = std::move(reason);
  for (const placement::ReplicaInfo& other : shard.replicas) {
    if (stuck.voter && other.voter && other.node != stuck.node) {
      if (!other.caught_up) {
        return std::nullopt;
      }
      step.voters.push_back(other.node);
    }
  }
  std::ranges::sort(step.voters);
  return step;
}

}  // namespace

void StuckReplicas::note_silent_learners(const placement::ClusterInfo& cluster_info,
                                         base::Instant now) {
  const auto before = std::exchange(silent_since_, {});
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    const ReceivedShardReport* heard = shards_.recent_report(shard.id);
    if (heard == nullptr) {
      continue;
    }
    for (const ReportedReplica& copy : heard->report.replicas) {
      if (!copy.votes && !copy.answers && is_alive(cluster_info, copy.node)) {
        const auto known = before.find({shard.id, copy.node});
        silent_since_[{shard.id, copy.node}] = known == before.end() ? now : known->second;
      }
    }
  }
}

std::vector<placement::Step> StuckReplicas::removals(placement::ClusterInfo& cluster_info,
                                                     base::Instant now) {
  note_silent_learners(cluster_info, now);
  std::map<Replica, std::string> stuck;
  for (const auto& [replica, since] : silent_since_) {
    if (now - since >= kSilenceMax) {
      stuck[replica] = "it does not answer the leader, or its snapshots fail";
    }
  }
  for (const placement::NodeInfo& node : cluster_info.nodes) {
    if (const NodeReport* report = nodes_.of(node.id)) {
      for (const model::ShardId shard : report->stateless) {
        stuck[{shard, node.id}] = "node " + std::to_string(node.id.value()) + " has lost its state";
      }
    }
  }
  std::vector<placement::Step> steps;
  for (auto& [replica, reason] : stuck) {
    const auto shard =
        std::ranges::find(cluster_info.shards, replica.first, &placement::ShardInfo::id);
    if (shard == cluster_info.shards.end() || shard->changing || shard->leader.is_none() ||
        shard->leader == replica.second) {
      continue;
    }
    const auto member =
        std::ranges::find(shard->replicas, replica.second, &placement::ReplicaInfo::node);
    if (member == shard->replicas.end()) {
      shard->changing = true;  // it must delete its old log before it is added again
    } else if (std::optional<placement::Step> step = removal(*shard, *member, std::move(reason))) {
      shard->changing = true;
      steps.push_back(*std::move(step));
    }
  }
  return steps;
}

}  // namespace ostraka::cluster
