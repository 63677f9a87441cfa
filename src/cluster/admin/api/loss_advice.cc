#include "cluster/admin/api/loss_advice.h"

#include "cluster/directory/restore_loss.h"
#include "cluster/json_text.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/role_state.h"
#include "routing/router/router.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ostraka::admin {
namespace {

std::string advice_during_restore(const model::KeyspaceRecord& keyspace) {
  if (keyspace.database >= router::kDefaultDatabases) {
    return fmt::format("run 'ostraka keyspace drop {}', and then the restore's command again",
                       keyspace.name);
  }
  return fmt::format(
      "create an empty keyspace, run 'ostraka keyspace replace {} --with NAME' and 'ostraka backup "
      "abandon', and restore again",
      keyspace.name);
}

std::string advice_on_standby(const model::KeyspaceRecord& keyspace) {
  return (keyspace.database >= router::kDefaultDatabases
              ? fmt::format("copy the keyspace again with 'ostraka standby exclude {0}' and then "
                            "'ostraka standby include {0}'",
                            keyspace.name)
              : "copy everything again with 'ostraka standby detach' on the primary and then "
                "'ostraka standby follow --discard' here") +
         ". If the primary is lost too, run 'ostraka standby promote' and repeat this command";
}

std::string advice_in_pair(model::ClusterRole role, const model::KeyspaceRecord& keyspace) {
  switch (role) {
    case model::ClusterRole::primary:
      return "run 'ostraka standby promote --force' on the standby, which has a copy. Dropping the "
             "keyspace would drop that copy too. If the standby has no complete copy, run 'ostraka "
             "standby detach' here and repeat this command";
    case model::ClusterRole::standby:
      return advice_on_standby(keyspace);
    case model::ClusterRole::demoting:
      return "if the other cluster has become the primary, copy everything from it with 'ostraka "
             "standby follow --discard'. If it is lost too, run 'ostraka standby detach --force'";
    case model::ClusterRole::promoting:
      return fmt::format("finish the promotion without the keyspace: 'ostraka standby exclude {}'",
                         keyspace.name);
    case model::ClusterRole::fenced:
      return fmt::format("save the lost writes without the keyspace: 'ostraka standby exclude {}'",
                         keyspace.name);
  }
  return {};
}

// Empty if the usual exits apply.
std::string advice_for(const model::Directory& directory, const model::KeyspaceRecord& keyspace) {
  if (cluster::is_being_restored(directory, keyspace.id)) {
    return advice_during_restore(keyspace);
  }
  const base::Result<standby::RoleRecord> record = standby::decode_role_record(directory.standby);
  if (!record.has_value() || !record->is_paired() || is_hidden(keyspace) ||
      !standby::can_be_followed(keyspace)) {
    return {};
  }
  const bool is_excluded = record->role == model::ClusterRole::primary &&
                           record->state.inventory.has_value() &&
                           std::ranges::count(record->state.inventory->excluded, keyspace.name) > 0;
  return is_excluded ? std::string() : advice_in_pair(record->role, keyspace);
}

}  // namespace

std::string with_loss_advice(const model::Directory& directory, std::string reply) {
  auto json = nlohmann::ordered_json::parse(reply, nullptr, /*allow_exceptions=*/false);
  if (!json.contains("lost")) {
    return reply;
  }
  for (nlohmann::ordered_json& shard : json["lost"]) {
    const auto keyspace = std::ranges::find(directory.keyspaces, shard.value("keyspace", ""),
                                            &model::KeyspaceRecord::name);
    if (keyspace == directory.keyspaces.end() || !shard["copies"].empty() ||
        shard.value("needs_store", false)) {
      continue;
    }
    if (std::string advice = advice_for(directory, *keyspace); !advice.empty()) {
      shard["advice"] = std::move(advice);
    }
  }
  return cluster::to_text(json);
}

}  // namespace ostraka::admin
