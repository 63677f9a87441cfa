#include "cluster/directory/primary_backup_shards.h"

#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "protocol/core/membership.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::cluster {
namespace {

// "alone", "1 of 2 backups"
std::string shortage_of(const model::PrimaryConfig& primary_config) {
  if (primary_config.backups.empty()) {
    return "alone";
  }
  return primary_config.rules.kind == model::ReplicationKind::chain
             ? fmt::format("{} of {} links", primary_config.backups.size() + 1,
                           primary_config.backups_wanted() + 1)
             : fmt::format("{} of {} backups", primary_config.backups.size(),
                           primary_config.backups_wanted());
}

std::vector<std::string> names_of_nodes(const std::vector<model::NodeId>& nodes,
                                        const placement::NodeNames& name_of) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const model::NodeId node : nodes) {
    names.push_back(name_of(node));
  }
  return names;
}

}  // namespace

void init_primary_config(const model::Replication& rules, model::ShardRecord& shard) {
  shard.id = model::ShardId(shard.id.value() + model::kFirstPrimaryBackupShard.value());
  std::vector<model::Member> initial_members;
  initial_members.reserve(shard.initial_members.size());
  for (const model::ReplicaNode& replica_node : shard.initial_members) {
    initial_members.push_back({.id = replica_node.node,
                               .incarnation = replica_node.incarnation,
                               .name = {},
                               .peer_address = {}});
  }
  shard.primary_config = {std::make_shared<const model::PrimaryConfig>(
      model::initial_primary_config(rules, initial_members))};
}

bool is_member_of(const model::ShardRecord& shard, model::NodeId node) {
  return shard.primary_config &&
         (protocol::find_member(shard.primary_config->members.voters, node) != nullptr ||
          protocol::find_member(shard.primary_config->members.learners, node) != nullptr);
}

model::Replication rules_in_force(const model::KeyspaceRecord& keyspace,
                                  std::span<const model::ShardRecord> shards) {
  std::optional<model::Replication> weakest;
  for (const model::ShardRecord& shard : shards) {
    if (shard.bounds.keyspace != keyspace.id || !shard.primary_config) {
      continue;
    }
    const model::Replication& rules = shard.primary_config->rules;
    model::Replication both = weakest.value_or(rules);
    if (model::backups_wanted(rules, keyspace.replicas) <
        model::backups_wanted(both, keyspace.replicas)) {
      both.synchronous = rules.synchronous;
    }
    if (rules.mode > both.mode) {
      both.mode = rules.mode;
      both.alone_after_ms = rules.alone_after_ms;
    }
    weakest = both;
  }
  return weakest.value_or(keyspace.replication);
}

bool may_lose_writes(const model::KeyspaceRecord& keyspace,
                     std::span<const model::ShardRecord> shards) {
  return keyspace.replication.kind == model::ReplicationKind::primary_backup &&
         std::max(keyspace.replication.mode, rules_in_force(keyspace, shards).mode) ==
             model::BackupMode::performance;
}

base::Status check_never_splits(const model::KeyspaceRecord& keyspace) {
  const model::ReplicationDescriptor kind = model::descriptor_of(keyspace.replication);
  if (!kind.has_shards || kind.can_split_and_merge ||
      (keyspace.split_bytes == 0 && keyspace.split_ops == 0)) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("'split_bytes' and 'split_ops' must be 0 with {} replication: it "
                                "keeps its initial shards ('shards', 'split_at')",
                                model::name_of(keyspace.replication.kind)));
}

base::Status check_initial_members(const model::KeyspaceRecord& keyspace,
                                   std::size_t initial_members) {
  const std::size_t needed = model::backups_wanted(keyspace.replication, keyspace.replicas) + 1;
  if (!model::has_mode(keyspace.replication, model::BackupMode::protection) ||
      initial_members >= needed) {
    return {};
  }
  return base::fail(
      base::ErrorCode::no_quorum,
      fmt::format("in protection mode each write needs {} nodes, and {} can hold shards now",
                  needed, initial_members));
}

std::unexpected<base::Error> unsupported_for_primary_backup(model::ShardId shard,
                                                            std::string_view what) {
  return base::fail(base::ErrorCode::unsupported,
                    fmt::format("shard {} has a primary and backups, or a chain: only shards with "
                                "consensus are {}",
                                shard.value(), what));
}

bool is_short_of_backups(const model::ShardRecord& shard) {
  return shard.primary_config &&
         shard.primary_config->backups.size() < shard.primary_config->backups_wanted();
}

std::uint64_t shards_lacking_backups(const model::Directory& directory) {
  return static_cast<std::uint64_t>(std::ranges::count_if(directory.shards, is_short_of_backups));
}

std::string file_of(model::ShardId shard, const model::LostWrites& lost) {
  return fmt::format("lost/shard-{}-epoch-{}-from-{}.jsonl", shard.value(), lost.epoch.value(),
                     lost.from.value());
}

void add_primary_config(const model::ShardRecord& shard, const placement::NodeNames& name_of,
                        nlohmann::ordered_json& row) {
  if (!shard.primary_config) {
    return;
  }
  const model::PrimaryConfig& now = *shard.primary_config;
  row["primary"] = name_of(now.primary);
  row["primary_epoch"] = now.epoch.value();
  row["backups"] = names_of_nodes(now.backups, name_of);
  if (const auto doing = row.find("doing"); doing != row.end() && is_short_of_backups(shard)) {
    const auto other = doing->get<std::string>();
    *doing = shortage_of(now) + (other.empty() ? "" : ", " + other);
  }
  if (!shard.lost.node.is_none()) {
    row["lost_writes"] = shard.lost.count;
    row["lost_from"] = shard.lost.from.value();
    row["lost_kept_by"] = name_of(shard.lost.node);
    row["lost_file"] = file_of(shard.id, shard.lost);
  }
}

void add_problems(const model::ShardRecord& shard, const placement::ClusterInfo& cluster_info,
                  const placement::NodeNames& name_of, nlohmann::ordered_json& problems) {
  if (!shard.primary_config) {
    return;
  }
  const model::PrimaryConfig& now = *shard.primary_config;
  std::vector<model::NodeId> named = now.backups;
  named.insert(named.begin(), now.primary);
  std::vector<model::NodeId> silent = named;
  std::erase_if(silent, [&cluster_info](model::NodeId node) {
    const auto at = std::ranges::find(cluster_info.nodes, node, &placement::NodeInfo::id);
    return at != cluster_info.nodes.end() && at->alive;
  });
  const bool protects = model::has_mode(now.rules, model::BackupMode::protection);
  if (silent == named) {
    problems.push_back(
        fmt::format("no service until {} is back: no other replica has every write ('ostraka shard "
                    "recover' continues without them)",
                    fmt::join(names_of_nodes(named, name_of), " or ")));
  } else if (protects && (!silent.empty() || is_short_of_backups(shard))) {
    problems.push_back("no service until a backup is back, or another replica has caught up");
  } else if (is_short_of_backups(shard)) {
    problems.push_back(fmt::format("{}: new writes are on {} only", shortage_of(now),
                                   fmt::join(names_of_nodes(named, name_of), " and ")));
  }
  if (!shard.lost.node.is_none()) {
    problems.push_back(fmt::format("a failover lost {} {} from entry {}: {} keeps them in {}",
                                   shard.lost.count, shard.lost.count == 1 ? "write" : "writes",
                                   shard.lost.from.value(), name_of(shard.lost.node),
                                   file_of(shard.id, shard.lost)));
  }
}

}  // namespace ostraka::cluster
