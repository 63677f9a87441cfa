#include "node/recovery/survivor_directory.h"

#include "cluster/directory/directory_access.h"
#include "cluster/directory/restore_loss.h"
#include "cluster/membership/member_certificates.h"
#include "codec/cluster/access.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "routing/leaderless/membership/layout.h"
#include "routing/leaderless/membership/owners.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

namespace ostraka::node {
namespace {

constexpr std::uint64_t kSkippedShards = 10'000;  // more than the largest new keyspace has
constexpr std::uint32_t kSkippedKeyspaces = 1'000;
constexpr std::uint64_t kSkippedRingEpochs = 1'000;

base::Result<cluster::ReadDirectory> stored_directory(kv::StateMachine& meta_shard) {
  std::optional<cluster::ReadDirectory> read = cluster::local_directory(meta_shard);
  if (!read.has_value()) {
    return base::fail(base::ErrorCode::corruption, "the directory of keyspaces cannot be read");
  }
  return *std::move(read);
}

// Mirrors DirectoryAccess::change(): a guard on the version, then the records. The version of a key
// in the meta shard is the index of the entry that wrote it.
base::Status replay_change(base::ByteView command, model::LogIndex index,
                           cluster::ReadDirectory& read) {
  codec::CommandReader reader(command);
  codec::Operation operation;
  OSTRAKA_ASSIGN(bool has_more, reader.next(operation));
  if (!has_more || operation.code != codec::OpCode::check_version ||
      operation.keyspace != model::kDirectoryKeyspace ||
      std::cmp_not_equal(operation.number, read.version)) {
    return {};
  }
  read.version = index.value();
  for (;;) {
    OSTRAKA_ASSIGN(has_more, reader.next(operation));
    if (!has_more) {
      return {};
    }
    if (operation.keyspace != model::kDirectoryKeyspace) {
      continue;  // a fork or a standby cluster changes its own keys in the same command
    }
    const bool is_set = operation.code == codec::OpCode::set;
    OSTRAKA_TRY(codec::replace_record(
        operation.key, is_set ? std::optional(operation.value) : std::nullopt, read.directory));
  }
}

base::Status replay_entry(const port::LogEntry& entry, cluster::ReadDirectory& read) {
  codec::EntryReader reader(entry.payload.view());
  OSTRAKA_ASSIGN(const codec::EntryHeader header, reader.header());
  base::ByteView command;
  while (header.type == codec::EntryType::commands) {
    OSTRAKA_ASSIGN(const bool has_more, reader.next(command));
    if (!has_more) {
      break;
    }
    OSTRAKA_TRY(replay_change(command, entry.meta.index, read));
  }
  return {};
}

// Both return the nodes that hold what `self` lacks.
std::set<model::NodeId> survey_ring(const leaderless::Layout& layout, model::NodeId self,
                                    KeyspaceSurvey& survey) {
  const leaderless::Owners owners(layout);
  std::set<model::NodeId> others;
  survey.parts = leaderless::kPartitions;
  for (std::uint32_t partition = 0; partition < leaderless::kPartitions; ++partition) {
    const leaderless::Nodes nodes = owners.now(partition);
    if (leaderless::is_among(nodes, self)) {
      ++survey.local_shards;
    } else {
      others.insert(nodes.begin(), nodes.end());
    }
  }
  return others;
}

std::set<model::NodeId> survey_shards(const model::Directory& directory, model::KeyspaceId keyspace,
                                      const store::KeyspaceShardSalvage::Found& replicas,
                                      KeyspaceSurvey& survey) {
  std::set<model::NodeId> others;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace != keyspace || shard.expected || shard.merged) {
      continue;
    }
    ++survey.parts;
    if (const auto here = replicas.find(shard.id); here != replicas.end()) {
      ++survey.local_shards;
      survey.written = std::max(survey.written, here->second);
      continue;
    }
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      others.insert(replica_node.node);
    }
  }
  return others;
}

}  // namespace

base::Result<model::Directory> directory_after(kv::StateMachine& meta_shard,
                                               const std::vector<port::LogEntry>& unapplied) {
  OSTRAKA_ASSIGN(cluster::ReadDirectory read, stored_directory(meta_shard));
  for (const port::LogEntry& entry : unapplied) {
    if (entry.meta.kind == protocol::EntryKind::data) {
      OSTRAKA_TRY(replay_entry(entry, read));
    }
  }
  return std::move(read.directory);
}

std::vector<KeyspaceSurvey> survey_keyspaces(const model::Directory& directory,
                                             const store::KeyspaceShardSalvage::Found& replicas,
                                             const std::vector<model::Member>& members,
                                             model::NodeId self) {
  std::vector<KeyspaceSurvey> surveys;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    KeyspaceSurvey& survey = surveys.emplace_back();
    survey.name = keyspace.name;
    survey.database = database_of(keyspace);
    survey.replication = keyspace.replication;
    const base::Result<leaderless::Layout> layout = leaderless::decode_layout(keyspace.ring);
    const std::set<model::NodeId> others =
        layout.has_value() ? survey_ring(*layout, self, survey)
                           : survey_shards(directory, keyspace.id, replicas, survey);
    for (const model::Member& member : members) {
      if (member.id != self && others.contains(member.id)) {
        survey.others.push_back(member.name);
      }
    }
  }
  return surveys;
}

base::Result<std::string> detach_directory(kv::StateMachine& meta_shard) {
  OSTRAKA_ASSIGN(cluster::ReadDirectory read, stored_directory(meta_shard));
  if (read.version == 0) {
    return std::string();
  }
  model::Directory& directory = read.directory;
  directory.next_shard = model::ShardId(directory.next_shard.value() + kSkippedShards);
  directory.next_keyspace = model::KeyspaceId(directory.next_keyspace.value() + kSkippedKeyspaces);
  cluster::DirectoryChange change;
  for (model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (auto layout = leaderless::decode_layout(keyspace.ring); layout.has_value()) {
      layout->epoch += kSkippedRingEpochs;
      keyspace.ring = encode(*layout);
      change.put(keyspace);
    }
  }
  for (const model::RecoveryRecord& recovery : directory.recoveries) {
    change.remove(recovery.id);
  }
  for (const model::ManualPlacementRecord& order : directory.orders) {
    change.remove(order.id);
  }
  cluster::note_lost_restore(directory, change);
  // The other members cease to be members, but must be able to join with their certificates.
  if (auto access = codec::access_of(directory);
      access.has_value() && !access->certificates.empty()) {
    // The leader may have failed between a removal and marking the member's certificates.
    if (const auto members = meta_shard.configuration(); members != nullptr) {
      std::ignore = cluster::update_certificates(access->certificates, {}, *members);
    }
    std::erase_if(access->certificates, [](const auto& each) { return !each.is_revoked; });
    change.put(codec::next_access_record(*std::move(access)));
  }
  return cluster::change_command(read, change, meta_shard.cluster_version());
}

}  // namespace ostraka::node
