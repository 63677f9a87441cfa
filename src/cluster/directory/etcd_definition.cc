#include "cluster/directory/etcd_definition.h"

#include "cluster/directory/definition_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

// A setting may be given with the value that it has anyway, as a restore does.
base::Status check_etcd_settings(const Json& json, const model::KeyspaceRecord& record) {
  constexpr const char* kOneShard = "it is always one shard; create more keyspaces to scale out";
  constexpr const char* kOfRedis = "it concerns only Redis commands";
  struct Rule {
    const char* field;
    bool is_broken;
    const char* why;
  };
  const std::array rules{
      Rule{"replication", record.replication.kind != model::ReplicationKind::consensus,
           "its revisions need consensus replication"},
      Rule{"partition", record.partition != model::Partition::range, "its keys are always ordered"},
      Rule{"shards", json.contains("shards"), kOneShard},
      Rule{"split_at", json.contains("split_at") && !json["split_at"].empty(), kOneShard},
      Rule{"split_bytes", record.split_bytes != 0, kOneShard},
      Rule{"split_ops", record.split_ops != 0, kOneShard},
      Rule{"reads", record.reads != model::ReadRouting::near, kOfRedis},
      Rule{"commit_wait_ms", record.commit_wait_ms != 0, kOfRedis},
      Rule{"pipeline_order", record.pipeline_order == model::PipelineOrder::connection, kOfRedis}};
  const auto* const broken = std::ranges::find(rules, true, &Rule::is_broken);
  if (broken != rules.end()) {
    return invalid_field(
        fmt::format("'{}' does not apply to an etcd keyspace: {}", broken->field, broken->why));
  }
  return {};
}

}  // namespace

base::Status choose_api(const Json& json, model::KeyspaceRecord& record) {
  OSTRAKA_ASSIGN(const std::string api, text_field(json, "api"));
  if (json.contains("api") && api != "redis" && api != "etcd") {
    return invalid_field("'api' must be redis or etcd");
  }
  if (api == "etcd") {
    record.api = model::KeyspaceApi::etcd;
    record.compact_after_ms = kCompactAfterMsUsual;
    record.split_bytes = 0;
    record.split_ops = 0;
  }
  return {};
}

base::Status read_fields_of_api(const Json& json, model::KeyspaceRecord& record) {
  if (record.api != model::KeyspaceApi::etcd) {
    if (json.contains("compact_after_ms")) {
      return invalid_field("'compact_after_ms' applies only to a keyspace with the etcd API");
    }
    return {};
  }
  OSTRAKA_ASSIGN(
      record.compact_after_ms,
      number_field(json, "compact_after_ms", record.compact_after_ms, 0, kCompactAfterMsMax));
  if (record.compact_after_ms != 0 && record.compact_after_ms < kCompactAfterMsMin) {
    return invalid_field(
        fmt::format("'compact_after_ms' must be at least {}, or 0 for never", kCompactAfterMsMin));
  }
  return check_etcd_settings(json, record);
}

base::Status check_etcd_version(model::ClusterVersion version) {
  if (version < model::kClusterVersionEtcd) {
    return base::fail(base::ErrorCode::unsupported,
                      fmt::format("the etcd API needs cluster version {}: upgrade every node, and "
                                  "see --raise-version-after",
                                  model::kClusterVersionEtcd.value()));
  }
  return {};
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
