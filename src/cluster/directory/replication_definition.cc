#include "cluster/directory/replication_definition.h"

#include "cluster/directory/definition_fields.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "protocol/engines/engines.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;
using model::BackupMode;
using model::ReplicationKind;

constexpr std::uint64_t kReplicationFactorMax = 5;
constexpr std::uint32_t kAloneAfterMsUsual = 1'000;
constexpr std::uint32_t kAloneAfterMsMin = 100;
constexpr std::uint32_t kAloneAfterMsMax = 3'600'000;

struct FieldOfKind {
  const char* field;
  ReplicationKind kind;
  bool may_change;  // after the keyspace is created
};
constexpr std::array kFieldsOfKinds{
    FieldOfKind{"engine", ReplicationKind::consensus, false},
    FieldOfKind{"mode", ReplicationKind::primary_backup, false},
    FieldOfKind{"sync", ReplicationKind::primary_backup, false},
    FieldOfKind{"alone_after_ms", ReplicationKind::primary_backup, false},

    FieldOfKind{"read_quorum", ReplicationKind::leaderless, false},
    FieldOfKind{"write_quorum", ReplicationKind::leaderless, false},
    FieldOfKind{"conflict", ReplicationKind::leaderless, false},
};

// These fields apply only to keyspaces with shards, leaders and logs.
constexpr std::array kFieldsOfShards{
    "partition",     "shards",        "split_at",     "split_bytes",    "split_ops",
    "prefer_leader", "reads",         "history_ms",   "commit_wait_ms", "pipeline_order",
    "changes_ms",    "zone_replicas", "read_replicas"};

base::Status check_fields_of(ReplicationKind kind, const Json& json) {
  for (const FieldOfKind& each : kFieldsOfKinds) {
    if (each.kind != kind && json.contains(each.field)) {
      return invalid_field(fmt::format("'{}' applies to {} replication, not to {}", each.field,
                                       model::name_of(each.kind), model::name_of(kind)));
    }
  }
  for (const char* field : kFieldsOfShards) {
    if (!model::descriptor_of(kind).has_shards && json.contains(field)) {
      return invalid_field(
          fmt::format("'{}' does not apply to a leaderless keyspace: its keys are on a ring, "
                      "without shards, leaders or a log",
                      field));
    }
  }
  return {};
}

base::Status read_replication_factor(const Json& json, model::KeyspaceRecord& record) {
  const ReplicationKind kind = record.replication.kind;
  const bool needs_second =
      kind == ReplicationKind::primary_backup || kind == ReplicationKind::chain;
  OSTRAKA_ASSIGN(
      const std::uint64_t replicas,
      number_field(json, "replicas", record.replicas, needs_second ? 2 : 1, kReplicationFactorMax));
  if (model::descriptor_of(kind).needs_majority && replicas % 2 == 0) {
    return invalid_field(
        "'replicas' must be 1, 3 or 5: an even number tolerates no more failures than the odd "
        "number below it");
  }
  record.replicas = static_cast<std::uint8_t>(replicas);
  return {};
}

base::Status read_backups(const Json& json, std::uint8_t replicas, model::Replication& chosen) {
  OSTRAKA_TRY(read_choice(json, "mode", model::kBackupModeNames, chosen.mode));
  if (chosen.mode == BackupMode::performance && json.contains("sync")) {
    return invalid_field(
        "'sync' does not apply to performance mode: its writes wait for no backup");
  }
  if (chosen.mode != BackupMode::availability && json.contains("alone_after_ms")) {
    return invalid_field("'alone_after_ms' applies only to availability mode");
  }
  OSTRAKA_ASSIGN(const std::uint64_t waited_for,
                 number_field(json, "sync", chosen.synchronous, 0, kReplicationFactorMax - 1));
  chosen.synchronous =
      static_cast<std::uint8_t>(chosen.mode == BackupMode::performance ? 0 : waited_for);
  if (chosen.synchronous >= replicas) {
    return invalid_field(fmt::format("'sync' is {}, but {} 'replicas' are a primary and {} {}",
                                     waited_for, replicas, replicas - 1,
                                     replicas == 2 ? "backup" : "backups"));
  }
  OSTRAKA_ASSIGN(
      const std::uint64_t alone_after_ms,
      number_field(json, "alone_after_ms",
                   chosen.alone_after_ms == 0 ? kAloneAfterMsUsual : chosen.alone_after_ms,
                   kAloneAfterMsMin, kAloneAfterMsMax));
  chosen.alone_after_ms =
      static_cast<std::uint32_t>(chosen.mode == BackupMode::availability ? alone_after_ms : 0);
  return {};
}

base::Status read_quorum_field(const Json& json, const char* key, std::uint8_t replicas,
                               std::uint8_t& quorum) {
  const std::uint64_t otherwise = quorum == 0 ? replicas / 2U + 1U : quorum;
  OSTRAKA_ASSIGN(const std::uint64_t wanted,
                 number_field(json, key, otherwise, 1, kReplicationFactorMax));
  if (wanted > replicas) {
    return invalid_field(fmt::format("'{}' is {}, but 'replicas' only {}", key, wanted, replicas));
  }
  quorum = static_cast<std::uint8_t>(wanted);
  return {};
}

base::Status read_engine(const Json& json, model::KeyspaceRecord& record) {
  if (!json.contains("engine")) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::string name, text_field(json, "engine"));
  const protocol::Engine* const engine = protocol::find_engine(name);
  if (engine == nullptr) {
    return invalid_field("'engine' must be one of " + protocol::engine_names());
  }
  record.engine = engine->number;
  return {};
}

base::Status read_fields_of_kind(const Json& json, model::KeyspaceRecord& record) {
  model::Replication& chosen = record.replication;
  OSTRAKA_TRY(check_fields_of(chosen.kind, json));
  OSTRAKA_TRY(read_replication_factor(json, record));
  if (chosen.kind == ReplicationKind::primary_backup) {
    return read_backups(json, record.replicas, chosen);
  }
  if (chosen.kind == ReplicationKind::leaderless) {
    OSTRAKA_TRY(read_quorum_field(json, "read_quorum", record.replicas, chosen.read_quorum));
    OSTRAKA_TRY(read_quorum_field(json, "write_quorum", record.replicas, chosen.write_quorum));
    return read_choice(json, "conflict", model::kConflictRuleNames, chosen.conflicts);
  }
  return read_engine(json, record);
}

}  // namespace

bool is_replication_field(std::string_view field) {
  return field == "replication" ||
         std::ranges::any_of(kFieldsOfKinds,
                             [field](const FieldOfKind& each) { return field == each.field; });
}

base::Status choose_replication(const Json& json, model::KeyspaceRecord& record) {
  model::Replication& chosen = record.replication;
  if (!read_choice(json, "replication", model::kReplicationKindNames, chosen.kind).has_value()) {
    return invalid_field(
        "'replication' must be consensus, primary-backup, chain, leaderless or multi-leader");
  }
  if (chosen.kind == ReplicationKind::primary_backup) {
    record.replicas = 2;
  }
  return read_fields_of_kind(json, record);
}

base::Status alter_replication(const Json& json, model::KeyspaceRecord& record) {
  if (json.contains("replication")) {
    return invalid_field(
        "'replication' of a keyspace cannot change: create another keyspace and copy the keys");
  }
  for (const FieldOfKind& each : kFieldsOfKinds) {
    if (each.kind == record.replication.kind && !each.may_change && json.contains(each.field)) {
      return invalid_field(
          fmt::format("'{}' of a keyspace cannot change: create another keyspace and copy the keys",
                      each.field));
    }
  }
  return read_fields_of_kind(json, record);
}

std::string_view engine_name_of(const model::KeyspaceRecord& record) {
  return record.engine == 0 ? std::string_view() : protocol::find_engine(record.engine)->name;
}

base::Status check_served(const model::Replication& replication, model::ClusterVersion version) {
  if (replication.kind != ReplicationKind::consensus &&
      version < model::kClusterVersionReplication) {
    return base::fail(base::ErrorCode::unsupported,
                      fmt::format("{} replication needs cluster version 3: upgrade every node, and "
                                  "see --raise-version-after",
                                  model::name_of(replication.kind)));
  }
  return {};
}

}  // namespace ostraka::cluster
