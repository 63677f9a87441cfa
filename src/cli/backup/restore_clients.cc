#include "cli/backup/restore_clients.h"

#include "cli/commands.h"
#include "cli/migrate/load/value_assembler.h"
#include "cli/terminal/printable.h"
#include "codec/cluster/directory.h"
#include "codec/rdb/value.h"
#include "gateway/resp/backup/backup_keys.h"
#include "gateway/resp/changes/group_state.h"
#include "gateway/resp/server_info.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace ostraka::cli {
namespace {

constexpr const char* kRestoredLast = "default";

// An empty record has no users.
base::Result<codec::Access> access_in_record(base::ByteView record) {
  model::Directory directory;
  if (!record.empty()) {
    OSTRAKA_TRY(
        codec::decode_directory_record(codec::directory_key(model::AccessId()), record, directory));
  }
  return codec::access_of(directory);
}

base::Result<std::map<std::string, std::string>> parameters_in_record(base::ByteView record) {
  model::Directory directory;
  if (!record.empty()) {
    OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(model::SettingsId()), record,
                                               directory));
  }
  return std::move(directory.settings.parameters);
}

std::unexpected<base::Error> users_failure(const base::Error& error) {
  return base::fail(
      error.code,
      fmt::format("the users cannot be restored (--no-users skips them): {}", error.context));
}

struct GroupsOfStream final : rdb::Visitor {
  void on_item(std::string /*item*/) override {}
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(rdb::StreamEntry /*entry*/) override {}
  void on_stream(rdb::StreamState state) override { groups = std::move(state.groups); }

  std::vector<rdb::StreamGroup> groups;
};

}  // namespace

// A point from before cluster version 6 is restored as its own release would restore it.
base::Status RestoredClients::read(kv::Dump& meta_shard,
                                   std::span<const backup::RestoredDatabase> plan) {
  OSTRAKA_ASSIGN(const auto version, meta_shard.strings(gateway::resp::kBackupKeyspace,
                                                        gateway::resp::kBackupVersionKey));
  if (options_.restores_users.value_or(options_.request.is_for_all())) {
    OSTRAKA_TRY(read_users(meta_shard, options_.restores_users.value_or(!version.empty())));
  }
  OSTRAKA_TRY(options_.request.is_for_all() ? read_parameters(meta_shard) : base::Status());
  return version.empty() || !options_.new_name.empty() ? base::Status()
                                                       : read_groups(meta_shard, plan);
}

base::Status RestoredClients::read_users(kv::Dump& meta_shard, bool is_wanted) {
  OSTRAKA_ASSIGN(const auto records, meta_shard.strings(model::kDirectoryKeyspace,
                                                        codec::directory_key(model::AccessId())));
  OSTRAKA_ASSIGN(const codec::Access saved,
                 access_in_record(records.empty() ? "" : records.front()));
  if (saved.users.empty()) {
    return {};
  }
  if (!is_wanted) {
    print_error("the users in this restore point are restored only with --users");
    return {};
  }
  const auto record = client_.call({kBackupCommand, "USERS"});
  if (!record.has_value() && record.error().context.starts_with("ERR syntax error")) {
    return users_failure({base::ErrorCode::unsupported, "the target runs an earlier release"});
  }
  if (!record.has_value()) {
    return users_failure(record.error());
  }
  OSTRAKA_ASSIGN(const codec::Access there, access_in_record(record->text));
  for (const auto& [name, rules] : saved.users) {
    if (const auto own = there.users.find(name); own != there.users.end()) {
      if (own->second != rules) {
        print_error(fmt::format("user {} exists in the target, and keeps its passwords and rules",
                                console::printable(name)));
      }
    } else if (rules.starts_with("on nopass ") && options_.uses_password &&
               !options_.restores_users.has_value()) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("user {} of the backup needs no password, but the target does: add --users "
                      "to restore it anyway, create that user first, or add --no-users",
                      console::printable(name)));
    } else {
      access_.users.emplace(name, rules);
    }
  }
  return {};
}

base::Status RestoredClients::read_parameters(kv::Dump& meta_shard) {
  OSTRAKA_ASSIGN(const auto records, meta_shard.strings(model::kDirectoryKeyspace,
                                                        codec::directory_key(model::SettingsId())));
  OSTRAKA_ASSIGN(parameters_, parameters_in_record(records.empty() ? "" : records.front()));
  parameters_.erase(changes::kIdTagParameter);
  if (parameters_.empty()) {
    return {};
  }
  const auto record = client_.call({kBackupCommand, "SETTINGS"});
  if (!record.has_value() && record.error().context.starts_with("ERR syntax error")) {
    return base::fail(base::ErrorCode::unsupported,
                      "the backup has settings of CONFIG SET, which a target below cluster version "
                      "7 cannot store: upgrade the target");
  }
  OSTRAKA_TRY(record);
  OSTRAKA_ASSIGN(const auto there, parameters_in_record(record->text));
  std::erase_if(parameters_, [&there](const auto& each) { return there.contains(each.first); });
  return {};
}

base::Status RestoredClients::read_groups(kv::Dump& meta_shard,
                                          std::span<const backup::RestoredDatabase> plan) {
  std::map<std::string, std::string> streams;  // by the key of their groups in the backup
  for (const backup::RestoredDatabase& restored : plan) {
    const model::KeyspaceId owner = restored.database < backup::kMetaShardDatabases
                                        ? gateway::resp::keyspace_of(restored.database)
                                        : restored.keyspace->id;
    if ((restored.keyspace ? restored.keyspace->changes_ms : restored.changes_ms) != 0) {
      streams[fmt::format("groups:{}", owner.value())] =
          "ostraka:changes:" + std::to_string(restored.database);
    }
  }
  migrate::ValueAssembler whole(options_.spool, [&](const rdb::FileItem& key) -> base::Status {
    GroupsOfStream found;
    base::Reader in(key.value);
    if (streams.contains(key.key) &&
        !rdb::read_value(key.form, in, client::kArgumentBytesMax, found)) {
      return base::fail(base::ErrorCode::corruption, "the consumer groups cannot be decoded");
    }
    for (const rdb::StreamGroup& group : found.groups) {
      groups_.push_back({streams.at(key.key), group.name});
    }
    return {};
  });
  for (bool has_more = !streams.empty(); has_more;) {
    OSTRAKA_ASSIGN(has_more, meta_shard.write_more(gateway::resp::kChangeGroupKeyspace, 0, whole));
  }
  return whole.end_key();
}

base::Status RestoredClients::write() {
  for (const auto& [name, value] : parameters_) {
    if (const auto reply = client_.call({"CONFIG", "SET", name, value}); !reply.has_value()) {
      return base::fail(reply.error().code,
                        fmt::format("the setting {} cannot be restored (a value that the target "
                                    "already has is kept): {}",
                                    console::printable(name), reply.error().context));
    }
    fmt::print("setting {} is restored: '{}'\n", console::printable(name),
               console::printable(value));
  }
  for (const Group& group : groups_) {
    OSTRAKA_TRY(write_group(group));
  }
  for (const auto& [name, rules] : access_.users) {
    OSTRAKA_TRY(name == kRestoredLast ? base::Status() : write_user(name, rules));
  }
  return {};
}

base::Status RestoredClients::write_default_user() {
  const auto user = access_.users.find(kRestoredLast);
  return user == access_.users.end() ? base::Status() : write_user(user->first, user->second);
}

base::Status RestoredClients::write_user(const std::string& name, const std::string& rules) {
  std::vector<std::string> words{"ACL", "SETUSER", name, "reset"};
  for (std::size_t at = 0; at < rules.size(); at += words.back().size() + 1) {
    words.push_back(rules.substr(at, rules.find(' ', at) - at));
  }
  for (;;) {
    const auto reply = client_.call(words);
    if (reply.has_value()) {
      fmt::print("user {} is restored\n", console::printable(name));
      return {};
    }
    const std::string& problem = reply.error().context;
    if (problem.contains("--aclfile")) {
      print_error(fmt::format("user {} is skipped, because the target uses --aclfile",
                              console::printable(name)));
      return {};
    }
    // An imported rule for a command that Ostraka lacks has no effect, and ACL SETUSER refuses it.
    if (std::erase_if(words, [&problem](const std::string& rule) {
          return problem.contains("'" + rule + "': Unknown command");
        }) == 0) {
      return users_failure(reply.error());
    }
  }
}

// Positions and pending changes are not restored: they are IDs of the old cluster's stream.
base::Status RestoredClients::write_group(const Group& group) {
  for (const auto since = std::chrono::steady_clock::now();;) {
    const auto reply = client_.call({"XGROUP", "CREATE", group.stream, group.name, "$"});
    if (reply.has_value()) {
      fmt::print("consumer group {} of {} receives the changes after the restore\n",
                 console::printable(group.name), group.stream);
      return {};
    }
    const std::string& problem = reply.error().context;
    if (!problem.contains("no change stream")) {  // the node may not know of the stream yet
      return problem.starts_with("BUSYGROUP") ? base::Status() : std::unexpected(reply.error());
    }
    OSTRAKA_TRY(client_.wait(since, problem));
  }
}

}  // namespace ostraka::cli
