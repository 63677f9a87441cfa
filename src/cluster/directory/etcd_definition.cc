#include "cluster/directory/etcd_definition.h"

#include "cluster/directory/definition_fields.h"
#include "cluster/version_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::cluster {

void set_etcd_defaults(model::KeyspaceRecord& record) {
  record.api = model::KeyspaceApi::etcd;
  record.compact_after_ms = kCompactAfterMsUsual;
  record.split_bytes = 0;
  record.split_ops = 0;
}

base::Status choose_api(const nlohmann::ordered_json& json, model::KeyspaceRecord& record) {
  OSTRAKA_ASSIGN(const std::string api, text_field(json, "api"));
  if (json.contains("api") && api != "redis" && api != "etcd") {
    return invalid_field("'api' must be redis or etcd");
  }
  if (api == "etcd") {
    set_etcd_defaults(record);
  }
  return {};
}

base::Status check_etcd_version(model::ClusterVersion version) {
  return require_version(version, model::kClusterVersionEtcd, "the etcd API needs");
}

base::Status check_not_etcd_shard(const model::Directory& directory,
                                  const model::ShardRecord& shard) {
  const auto keyspace =
      std::ranges::find(directory.keyspaces, shard.bounds.keyspace, &model::KeyspaceRecord::id);
  if (keyspace != directory.keyspaces.end() && keyspace->api == model::KeyspaceApi::etcd) {
    return invalid_field(
        fmt::format("shard {} holds the etcd keyspace '{}', which is always one shard: create more "
                    "keyspaces to scale out",
                    shard.id.value(), keyspace->name));
  }
  return {};
}

}  // namespace ostraka::cluster
