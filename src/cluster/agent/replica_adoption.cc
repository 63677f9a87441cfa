#include "cluster/agent/replica_adoption.h"

#include "model/cluster_version.h"
#include "model/replication_descriptor.h"
#include "model/shard_id_ranges.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::cluster {
namespace {

// Bounds the size of one directory change.
constexpr std::size_t kAdoptedAtOnce = 256;

bool is_current_member(const model::ReplicaNode& replica_node,
                       const std::vector<model::Member>& members) {
  return std::ranges::any_of(members, [&replica_node](const model::Member& member) {
    return member.id == replica_node.node && member.incarnation == replica_node.incarnation;
  });
}

// No member has this incarnation, so the entry assigns no replica to the node.
model::ReplicaNode reservation_by(model::NodeId node) {
  return {.node = node, .incarnation = model::Incarnation()};
}

bool is_reserved_by(const model::ShardRecord& record, model::NodeId node) {
  return std::ranges::count(record.replica_nodes, reservation_by(node)) != 0;
}

// Whether a member holds the shard, or another member has reserved it.
bool is_taken(const model::ShardRecord& record, model::NodeId self,
              const std::vector<model::Member>& members) {
  return std::ranges::any_of(members, [&](const model::Member& member) {
    const model::ReplicaNode holder{.node = member.id, .incarnation = member.incarnation};
    return std::ranges::count(record.replica_nodes, holder) != 0 ||
           (member.id != self && is_reserved_by(record, member.id));
  });
}

bool can_adopt(const model::Directory& directory, const SalvagedReplica& replica,
               model::NodeId self, const std::vector<model::Member>& members) {
  bool has_range = false;
  bool has_record = false;
  for (const model::ShardRecord& record : directory.shards) {
    const bool overlaps = overlap(record.bounds, replica.bounds);
    if (overlaps ? is_taken(record, self, members) : record.id == replica.shard) {
      return false;
    }
    has_range = has_range || overlaps;
    has_record = has_record || record.id == replica.shard;
  }
  // The successor of a primary-backup shard takes its replication rules from the old record.
  return model::descriptor_of(replica.shard).has_external_configuration ? has_record : has_range;
}

model::ShardId take_shard_id(model::Directory& directory) {
  return std::exchange(directory.next_shard, model::ShardId(directory.next_shard.value() + 1));
}

// Replaces the records that overlap the replica. Any range that they cover beyond it stays in the
// directory without a live replica, so that another node can still contribute that range.
void place_replica(model::Directory& directory, const SalvagedReplica& replica,
                   const model::ReplicaNode& self, std::set<model::ShardId>& changed) {
  const model::ShardBounds& bounds = replica.bounds;
  std::vector<model::ShardRecord> replaced;
  std::vector<model::ShardRecord> added(1);
  for (const model::ShardRecord& record : directory.shards) {
    if (record.id == replica.shard) {
      added.front().primary_config = record.primary_config;
    }
    if (!record.expected && !record.merged && overlap(record.bounds, bounds)) {
      replaced.push_back(record);
    }
  }
  added.front().id = replica.shard;
  added.front().bounds = bounds;
  added.front().replica_nodes = {self};
  for (const model::ShardRecord& record : replaced) {
    if (record.bounds.lower < bounds.lower) {
      added.push_back(record);
      added.back().bounds.upper = bounds.lower;
    }
    if (!bounds.upper.empty() && record.bounds.holds(bounds.upper)) {
      added.push_back(record);
      added.back().id = take_shard_id(directory);
      added.back().bounds.lower = bounds.upper;
    }
  }
  // Unfinished splits and merges of the replaced shards are removed with them.
  std::erase_if(directory.shards, [&](const model::ShardRecord& record) {
    const bool goes = std::ranges::any_of(replaced, [&record](const model::ShardRecord& other) {
      return overlap(record.bounds, other.bounds);
    });
    if (goes) {
      changed.insert(record.id);
    }
    return goes;
  });
  for (model::ShardRecord& record : added) {
    changed.insert(record.id);
    directory.shards.push_back(std::move(record));
  }
}

// Reserves the shards that this node may adopt later, and releases its other reservations.
void update_reservations(model::Directory& directory, std::vector<SalvagedReplica> replicas,
                         model::NodeId self, const std::vector<model::Member>& members,
                         std::set<model::ShardId>& changed) {
  std::erase_if(replicas, [&](const SalvagedReplica& replica) {
    return !model::has_shared_storage(replica.shard) ||
           !can_adopt(directory, replica, self, members);
  });
  for (model::ShardRecord& record : directory.shards) {
    const bool is_wanted = std::ranges::any_of(replicas, [&record](const SalvagedReplica& replica) {
      return overlap(record.bounds, replica.bounds);
    });
    if (is_wanted == is_reserved_by(record, self) ||
        (changed.size() >= kAdoptedAtOnce && !changed.contains(record.id))) {
      continue;
    }
    // The survivor keeps its node ID, so the record may list its previous incarnation.
    std::erase_if(record.replica_nodes,
                  [self](const model::ReplicaNode& listed) { return listed.node == self; });
    if (is_wanted) {
      record.replica_nodes.push_back(reservation_by(self));
    }
    changed.insert(record.id);
  }
}

}  // namespace

DirectoryChange adopt_replicas(model::Directory& directory,
                               const std::vector<SalvagedReplica>& replicas,
                               const model::ReplicaNode& self,
                               const std::vector<model::Member>& members) {
  DirectoryChange change;
  std::set<model::ShardId> changed;
  std::size_t adopted = 0;
  for (const SalvagedReplica& replica : replicas) {
    if (adopted == kAdoptedAtOnce || !replica.is_complete ||
        !can_adopt(directory, replica, self.node, members)) {
      continue;
    }
    ++adopted;
    const model::ShardId number = model::shard_number_of(replica.shard);
    directory.next_shard = std::max(directory.next_shard, model::ShardId(number.value() + 1));
    place_replica(directory, replica, self, changed);
    directory.recoveries.push_back(
        {.id = {replica.shard},
         .successor = model::in_range_of(replica.shard, take_shard_id(directory)),
         .survivor = self});
    change.put(directory.recoveries.back());
  }
  update_reservations(directory, replicas, self.node, members, changed);
  codec::sort_directory(directory);
  for (const model::ShardRecord& record : directory.shards) {
    if (changed.erase(record.id) != 0) {
      change.put(record);
    }
  }
  for (const model::ShardId removed : changed) {
    change.remove(removed);
  }
  return change;
}

void ReplicaAdoption::follow(const ReadDirectory& now) {
  std::vector<SalvagedReplica> salvaged;
  for (const model::ShardId shard : parts_.store.shards()) {
    const kv::StateMachine& state = parts_.store.find(shard)->state_machine();
    if (!store::is_salvaged(state)) {
      continue;
    }
    const bool is_complete = parts_.store.complete_salvage(shard);
    if (!(state.freeze().has_value() && state.freeze()->absorbed)) {
      salvaged.push_back({.shard = shard, .bounds = *state.bounds(), .is_complete = is_complete});
    }
  }
  replica::Replica& meta_shard = *parts_.store.find(model::kMetaShard);
  // A lagging meta shard replica may miss members, and would mistake a live shard for a lost one.
  if (salvaged.empty() || !writing_.empty() || local_directory_version(meta_shard) < now.version ||
      !is_current_member(parts_.self, parts_.store.members()) ||
      meta_shard.cluster_version() < model::kClusterVersionRecovery) {
    return;
  }
  ReadDirectory next = now;
  DirectoryChange change =
      adopt_replicas(next.directory, salvaged, parts_.self, parts_.store.members());
  if (change.empty()) {
    return;
  }
  const std::size_t count = next.directory.recoveries.size() - now.directory.recoveries.size();
  writing_.spawn(parts_.directory.change(std::move(next), std::move(change)),
                 [this, count](const base::Status& done) {
                   if (done.has_value() && count != 0) {
                     parts_.log.write(
                         LogLevel::info,
                         fmt::format("shards recovered from the replicas here: {}", count));
                   }
                 });
}

}  // namespace ostraka::cluster
