#include "cluster/directory/change_stream_definition.h"

#include "cluster/directory/definition_fields.h"
#include "codec/txn/mvcc.h"

namespace ostraka::cluster {

base::Result<std::uint64_t> parse_changes_setting(const nlohmann::ordered_json& json,
                                                  std::uint64_t otherwise) {
  return number_field(json, "changes_ms", otherwise, 0, codec::kRetentionMsMax);
}

// A leaderless keyspace refuses the field with all other settings of shards.
base::Status read_changes_setting(const nlohmann::ordered_json& json,
                                  model::KeyspaceRecord& record) {
  OSTRAKA_ASSIGN(record.changes_ms, parse_changes_setting(json, record.changes_ms));
  if (record.changes_ms == 0) {
    return {};
  }
  if (record.api == model::KeyspaceApi::etcd) {
    return invalid_field(
        "'changes_ms' does not apply to an etcd keyspace: use an etcd watch to follow it");
  }
  if (record.replication.kind == model::ReplicationKind::primary_backup &&
      record.replication.mode == model::BackupMode::performance) {
    return invalid_field(
        "'changes_ms' does not apply to performance mode: a failover may lose writes that the "
        "change stream has already delivered");
  }
  return {};
}

// Older members could decode neither the directory record nor the log entry.
base::Status check_change_stream_version(model::ClusterVersion version) {
  if (version < model::kClusterVersionChangeStreams) {
    return base::fail(
        base::ErrorCode::unsupported,
        "change streams need cluster version 5: upgrade every node, and see --raise-version-after");
  }
  return {};
}

}  // namespace ostraka::cluster
