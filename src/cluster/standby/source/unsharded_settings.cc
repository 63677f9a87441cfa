#include "cluster/standby/source/unsharded_settings.h"

#include "cluster/standby/parts.h"
#include "codec/changes/change_log.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"

#include <optional>

namespace ostraka::standby {

UnshardedSettingsQuery::UnshardedSettingsQuery(const model::Directory& directory) {
  for (const model::KeyspaceId keyspace : keyspaces_of_part(directory, kMetaPart)) {
    if (keyspace != model::kFunctionKeyspace) {
      settings_.changes_ms[keyspace] = 0;
    }
  }
}

codec::CommandBuilder UnshardedSettingsQuery::command() const {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::mvcc_status, .keyspace = address_of_part(kMetaPart)});
  for (const auto& [keyspace, unknown] : settings_.changes_ms) {
    command.add(codec::ChangeLogStatusStep{.keyspace = keyspace}.encode());
  }
  return command;
}

base::Result<UnshardedSettings> UnshardedSettingsQuery::parse(
    const base::Result<std::string>& results) const {
  if (!results.has_value()) {
    return std::unexpected(results.error());
  }
  base::ByteView rest = *results;
  const auto next = [&rest] { return codec::take_value(rest).value_or(base::ByteView()); };
  const std::optional<codec::MvccStatus> history = codec::read_mvcc_status(next());
  UnshardedSettings settings = settings_;
  bool is_complete = history.has_value();
  settings.history_ms = is_complete ? history->retention_ms : 0;
  for (auto& [keyspace, changes_ms] : settings.changes_ms) {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(next());
    is_complete = is_complete && status.has_value();
    changes_ms = is_complete ? status->setting_ms : 0;
  }
  if (!is_complete) {
    return base::fail(base::ErrorCode::stale_epoch, "the settings of the unsharded databases");
  }
  return settings;
}

std::string settings_command(const UnshardedSettings& current, const UnshardedSettings& wanted) {
  codec::CommandBuilder command;
  if (current.history_ms != wanted.history_ms) {
    command.add(codec::SetRetentionStep{.keyspace = address_of_part(kMetaPart),
                                        .retention_ms = wanted.history_ms}
                    .encode());
  }
  for (const auto& [keyspace, changes_ms] : current.changes_ms) {
    const auto other = wanted.changes_ms.find(keyspace);
    if (other != wanted.changes_ms.end() && other->second != changes_ms) {
      command.add(
          codec::RetainChangesStep{.keyspace = keyspace, .retention_ms = other->second}.encode());
    }
  }
  return command.operation_count() == 0 ? std::string() : command.take();
}

}  // namespace ostraka::standby
