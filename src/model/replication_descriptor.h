// What each kind of replication can do. Code outside the replication engines asks the descriptor
// for a capability instead of comparing kinds, so a new kind starts as one more entry here.
#pragma once

#include "model/ids.h"
#include "model/primary_config.h"
#include "model/replication.h"

namespace ostraka::model {

struct ReplicationDescriptor {
  // The keys are in shards, each with a log and a leader. Otherwise they are on a hash ring.
  bool has_shards = false;
  // Writes have MVCC timestamps, which snapshots and point-in-time restore need.
  bool has_timestamps = false;
  // A consensus engine (Raft, Multi-Paxos or Zab) runs the shards. The replicas elect
  // their leader, and a replica must not forget its votes.
  bool uses_consensus_engine = false;
  // Commits and membership changes need a majority of the voters, so their number is odd.
  bool needs_majority = false;
  // The directory names the primary and the members of a shard; its log has no configurations.
  bool has_external_configuration = false;
  bool can_split_and_merge = false;
  // An idle shard may stop its heartbeats. The node leases that replace them rely on majorities.
  bool can_quiesce = false;
  // Depending on the keyspace's settings, a leader may acknowledge writes that its successor does
  // not have, so a failover can leave a gap in a session.
  bool may_acknowledge_early = false;
  // Ordinary requests may be addressed to a replica that does not lead, such as a chain's tail.
  bool routes_to_followers = false;

  friend bool operator==(const ReplicationDescriptor&, const ReplicationDescriptor&) = default;
};

inline constexpr ReplicationDescriptor kConsensusDescriptor{.has_shards = true,
                                                            .has_timestamps = true,
                                                            .uses_consensus_engine = true,
                                                            .needs_majority = true,
                                                            .can_split_and_merge = true,
                                                            .can_quiesce = true};
// Chain replication is a mode of the same engine and has the same descriptor.
inline constexpr ReplicationDescriptor kPrimaryBackupDescriptor{.has_shards = true,
                                                                .has_timestamps = true,
                                                                .has_external_configuration = true,
                                                                .may_acknowledge_early = true,
                                                                .routes_to_followers = true};
inline constexpr ReplicationDescriptor kLeaderlessDescriptor{};

[[nodiscard]] constexpr ReplicationDescriptor descriptor_of(ReplicationKind kind) {
  switch (kind) {
    case ReplicationKind::primary_backup:
    case ReplicationKind::chain:
      return kPrimaryBackupDescriptor;
    case ReplicationKind::leaderless:
      return kLeaderlessDescriptor;
    case ReplicationKind::consensus:
      break;
  }
  return kConsensusDescriptor;
}

[[nodiscard]] constexpr ReplicationDescriptor descriptor_of(const Replication& replication) {
  return descriptor_of(replication.kind);
}

// The range of a shard's identifier gives the descriptor, so a node can open a replica before it
// has read the directory.
[[nodiscard]] constexpr ReplicationDescriptor descriptor_of(ShardId shard) {
  return shard >= kFirstPrimaryBackupShard && chosen_engine_of(shard) == 0 &&
                 !has_shared_storage(shard)
             ? kPrimaryBackupDescriptor
             : kConsensusDescriptor;
}

}  // namespace ostraka::model
