#include "cluster/directory/replication_definition.h"

#include "cluster/directory/definition_fields.h"
#include "cluster/keyspace_settings/settings.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "protocol/engines/engines.h"

#include <fmt/format.h>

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

base::Status read_replication_factor(const Json& json, model::KeyspaceRecord& record) {
  const ReplicationKind kind = record.replication.kind;
  const bool needs_second =
      kind == ReplicationKind::primary_backup || kind == ReplicationKind::chain;
  OSTRAKA_ASSIGN(
      const std::uint64_t replicas,
      number_field(json, "replicas", record.replicas, needs_second ? 2 : 1, kReplicationFactorMax));
  if (model::descriptor_of(kind).needs_majority && replicas % 2 == 0 &&
      record.log_replicas.empty()) {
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

}  // namespace

base::Status read_replication_fields(const Json& json, model::KeyspaceRecord& record) {
  model::Replication& chosen = record.replication;
  OSTRAKA_TRY(keyspace_settings::check_applicable(json, record));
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

base::Status check_engine(const model::KeyspaceRecord& record, std::string_view default_engine) {
  const std::string_view engine =
      record.engine == 0 ? default_engine : protocol::find_engine(record.engine)->name;
  if (!record.log_replicas.empty() && engine != "raft") {
    return invalid_field(
        fmt::format("log-only replicas need the engine raft, and the keyspace has {}", engine));
  }
  return {};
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
  return read_replication_fields(json, record);
}

}  // namespace ostraka::cluster
