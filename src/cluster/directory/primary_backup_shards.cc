#include "cluster/directory/primary_backup_shards.h"

#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "protocol/core/membership.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <vector>

namespace ostraka::cluster {
namespace {

bool is_short_of_backups(const model::ShardRecord& shard) {
  return shard.appointment &&
         shard.appointment->backups.size() < shard.appointment->backups_wanted();
}

// "alone", "1 of 2 backups"
std::string shortage_of(const model::Appointment& appointment) {
  if (appointment.backups.empty()) {
    return "alone";
  }
  return appointment.rules.kind == model::ReplicationKind::chain
             ? fmt::format("{} of {} links", appointment.backups.size() + 1,
                           appointment.backups_wanted() + 1)
             : fmt::format("{} of {} backups", appointment.backups.size(),
                           appointment.backups_wanted());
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

void appoint_founders(const model::Replication& rules, model::ShardRecord& shard) {
  shard.id = model::ShardId(shard.id.value() + model::kAppointedFirst.value());
  std::vector<model::Member> founders;
  founders.reserve(shard.founders.size());
  for (const model::Holder& holder : shard.founders) {
    founders.push_back(
        {.id = holder.node, .incarnation = holder.incarnation, .name = {}, .peer_address = {}});
  }
  shard.appointment = {
      std::make_shared<const model::Appointment>(model::first_appointment(rules, founders))};
}

bool is_member_of(const model::ShardRecord& shard, model::NodeId node) {
  return shard.appointment &&
         (protocol::find_member(shard.appointment->members.voters, node) != nullptr ||
          protocol::find_member(shard.appointment->members.learners, node) != nullptr);
}

base::Status check_stays_whole(const model::KeyspaceRecord& keyspace) {
  const model::ReplicationDescriptor kind = model::descriptor_of(keyspace.replication);
  if (!kind.has_shards || kind.can_split_and_merge ||
      (keyspace.split_bytes == 0 && keyspace.split_ops == 0)) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("'split_bytes' and 'split_ops' must be 0 with the replication {}: "
                                "it keeps the shards that it begins with ('shards', 'split_at')",
                                model::name_of(keyspace.replication.kind)));
}

base::Status check_founders(const model::KeyspaceRecord& keyspace, std::size_t founders) {
  const std::size_t needed = model::backups_wanted(keyspace.replication, keyspace.replicas) + 1;
  if (!model::has_mode(keyspace.replication, model::BackupMode::protection) || founders >= needed) {
    return {};
  }
  return base::fail(base::ErrorCode::no_quorum,
                    fmt::format("in the mode protection each write needs {} nodes, and {} can hold "
                                "shards now",
                                needed, founders));
}

std::unexpected<base::Error> not_for_appointed(model::ShardId shard, std::string_view what) {
  return base::fail(base::ErrorCode::unsupported,
                    fmt::format("shard {} has a primary and backups, or a chain: only shards with "
                                "consensus are {}",
                                shard.value(), what));
}

std::uint64_t short_of_backups(const model::Directory& directory) {
  return static_cast<std::uint64_t>(std::ranges::count_if(directory.shards, is_short_of_backups));
}

std::string file_of(model::ShardId shard, const model::LostWrites& lost) {
  return fmt::format("lost/shard-{}-epoch-{}-from-{}.jsonl", shard.value(), lost.epoch.value(),
                     lost.from.value());
}

void add_appointment(const model::ShardRecord& shard, const placement::NodeNames& name_of,
                     nlohmann::ordered_json& row) {
  if (!shard.appointment) {
    return;
  }
  const model::Appointment& now = *shard.appointment;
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

void add_troubles(const model::ShardRecord& shard, const placement::Picture& picture,
                  const placement::NodeNames& name_of, nlohmann::ordered_json& troubles) {
  if (!shard.appointment) {
    return;
  }
  const model::Appointment& now = *shard.appointment;
  std::vector<model::NodeId> named = now.backups;
  named.insert(named.begin(), now.primary);
  std::vector<model::NodeId> silent = named;
  std::erase_if(silent, [&picture](model::NodeId node) {
    const auto at = std::ranges::find(picture.nodes, node, &placement::NodePicture::id);
    return at != picture.nodes.end() && at->alive;
  });
  const bool protects = model::has_mode(now.rules, model::BackupMode::protection);
  if (silent == named) {
    troubles.push_back(
        fmt::format("no service until {} is back: no other copy has every write "
                    "('ostraka shard recover' goes on without them)",
                    fmt::join(names_of_nodes(named, name_of), " or ")));
  } else if (protects && (!silent.empty() || is_short_of_backups(shard))) {
    troubles.push_back("no service until a backup is back, or another copy has caught up");
  } else if (is_short_of_backups(shard)) {
    troubles.push_back(fmt::format("{}: new writes are on {} only", shortage_of(now),
                                   fmt::join(names_of_nodes(named, name_of), " and ")));
  }
  if (!shard.lost.node.is_none()) {
    troubles.push_back(fmt::format("a takeover lost {} {} from entry {}: {} keeps them in {}",
                                   shard.lost.count, shard.lost.count == 1 ? "write" : "writes",
                                   shard.lost.from.value(), name_of(shard.lost.node),
                                   file_of(shard.id, shard.lost)));
  }
}

}  // namespace ostraka::cluster
