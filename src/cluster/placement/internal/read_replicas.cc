#include "cluster/placement/internal/read_replicas.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ostraka::placement {
namespace {

Step learner_step(StepKind kind, model::NodeId node, std::string reason) {
  Step step;
  step.kind = kind;
  step.node = node;
  step.reason = std::move(reason);
  return step;
}

}  // namespace

ReadReplicas::ReadReplicas(const ClusterInfo& cluster_info) : whole_(cluster_info) {
  std::map<model::KeyspaceId, const model::ZoneCounts*> counts;
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    if (!keyspace.read_replicas.empty()) {
      counts[keyspace.id] = &keyspace.read_replicas;
    }
  }
  if (counts.empty()) {
    return;
  }
  std::map<model::NodeId, std::string> zones;
  for (const NodeInfo& node : cluster_info.nodes) {
    zones[node.id] = model::zone_in(node.labels);
  }
  for (ShardInfo& shard : rest_.emplace(cluster_info).shards) {
    std::vector<ReplicaInfo>& readers = by_shard_.emplace_back();
    const auto wanted = counts.find(shard.keyspace);
    std::erase_if(shard.replicas, [&](const ReplicaInfo& replica) {
      const bool is_reader =
          wanted != counts.end() && !replica.voter && wanted->second->contains(zones[replica.node]);
      if (is_reader) {
        readers.push_back(replica);
        ++held_[replica.node];
      }
      return is_reader;
    });
  }
}

std::span<const ReplicaInfo> ReadReplicas::of(std::size_t shard) const {
  return by_shard_.empty() ? std::span<const ReplicaInfo>() : by_shard_[shard];
}

void ReadReplicas::count_copies(Cluster& cluster) const {
  for (std::size_t shard = 0; shard < by_shard_.size(); ++shard) {
    for (const ReplicaInfo& replica : by_shard_[shard]) {
      if (NodeLoad& place = cluster.at(replica.node);
          !replica.caught_up && place.accepts_replicas()) {
        cluster.begin_replica_copy(whole_.shards[shard], place);
      }
    }
  }
}

std::optional<Step> ReadReplicas::next_step(std::size_t shard, const Policy& policy,
                                            Cluster& cluster, const Limits& limits) {
  for (const auto& [name, count] : policy.keyspace->read_replicas) {
    Zone zone{.shard = whole_.shards[shard], .wanted = count};
    for (const NodeLoad* place : policy.excluded) {
      if (model::zone_in(place->node->labels) != name) {
        continue;
      }
      zone.nodes.push_back(&cluster.at(place->node->id));
      std::ranges::copy_if(
          of(shard), std::back_inserter(zone.replicas),
          [place](const ReplicaInfo& each) { return each.node == place->node->id; });
    }
    if (std::optional<Step> step = next_step(zone, cluster, limits)) {
      return step;
    }
  }
  return std::nullopt;
}

std::optional<Step> ReadReplicas::next_step(const Zone& zone, Cluster& cluster,
                                            const Limits& limits) {
  const auto stays = [&cluster](const ReplicaInfo& each) { return cluster.at(each.node).stays(); };
  const auto staying = static_cast<std::size_t>(std::ranges::count_if(zone.replicas, stays));
  NodeLoad* const to = emptiest(zone, limits);
  if (staying < zone.wanted && to != nullptr) {
    ++held_[to->node->id];
    return learner_step(StepKind::add_learner, to->node->id, "its zone needs a read replica");
  }
  if (zone.replicas.empty()) {
    return std::nullopt;
  }
  const ReplicaInfo& leaving = worst(zone, cluster);
  const bool is_copying = std::ranges::any_of(zone.replicas, [&](const ReplicaInfo& each) {
    return !each.caught_up && cluster.at(each.node).accepts_replicas();
  });
  if (staying > zone.wanted || !stays(leaving)) {
    --held_[leaving.node];
    // It serves the zone's reads until its replacement can.
    return is_copying && cluster.at(leaving.node).node->alive
               ? std::nullopt
               : std::optional(learner_step(StepKind::remove_learner, leaving.node,
                                            "this read replica is no longer needed"));
  }
  if (to == nullptr || is_copying || held_[leaving.node] <= held_[to->node->id] + 1) {
    return std::nullopt;
  }
  --held_[leaving.node];
  ++held_[to->node->id];
  return learner_step(StepKind::add_learner, to->node->id, "to spread the read replicas");
}

// Null if no node of the zone can take a replica now.
NodeLoad* ReadReplicas::emptiest(const Zone& zone, const Limits& limits) {
  NodeLoad* best = nullptr;
  for (NodeLoad* place : zone.nodes) {
    const model::NodeId node = place->node->id;
    const bool has_one = std::ranges::find(zone.shard.replicas, node, &ReplicaInfo::node) !=
                         zone.shard.replicas.end();
    if (!has_one && place->accepts_replicas() && !place->is_full(zone.shard.disk_bytes()) &&
        (best == nullptr || held_[node] < held_[best->node->id])) {
      best = place;
    }
  }
  // A fuller node is not chosen instead, because the replica would have to move again.
  return best != nullptr && best->incoming_transfers < limits.copies_to_node ? best : nullptr;
}

const ReplicaInfo& ReadReplicas::worst(const Zone& zone, Cluster& cluster) {
  return *std::ranges::max_element(zone.replicas, {}, [&](const ReplicaInfo& replica) {
    const NodeLoad& place = cluster.at(replica.node);
    return std::tuple(!place.stays(), !place.node->alive, held_[replica.node]);
  });
}

}  // namespace ostraka::placement
