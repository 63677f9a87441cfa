#include "cli/backup/restore_closure.h"

#include "cli/backup/etcd_loader.h"
#include "cli/backup/restore_outcome.h"
#include "cli/commands.h"
#include "cluster/directory/restore_loss.h"
#include "codec/cluster/directory.h"
#include "codec/resp/resp_number.h"
#include "port/chunk_store_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::cli {
namespace {

// Sorted. None before cluster version 7.
base::Result<std::optional<std::vector<std::uint32_t>>> closed_databases(BackupClient& client) {
  const base::Result<client::Reply> record = client.call({kBackupCommand, "SETTINGS"});
  if (!record.has_value() && record.error().context.starts_with("ERR syntax error")) {
    return std::nullopt;
  }
  OSTRAKA_TRY(record);
  model::Directory directory;
  if (!record->text.empty()) {
    OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(model::SettingsId()),
                                               record->text, directory));
  }
  return std::move(directory.settings.restoring);
}

base::Status check_no_keys_lost(const std::optional<std::vector<std::uint32_t>>& closed) {
  if (closed.has_value() && std::ranges::binary_search(*closed, cluster::kRestoreHasLostKeys)) {
    return base::fail(base::ErrorCode::already_exists,
                      "an unsafe recovery or a replacement may have lost restored keys: run "
                      "'ostraka backup abandon', and restore again");
  }
  return {};
}

// Opens all other databases.
base::Status close_databases(BackupClient& client, const std::vector<std::uint32_t>& databases) {
  std::vector<std::string> words{kBackupCommand, "CLOSE"};
  for (const std::uint32_t database : databases) {
    words.push_back(std::to_string(database));
  }
  OSTRAKA_TRY(client.call(words));
  return {};
}

// The objects of the cluster's own chunk store are not from the backup, and may be in use.
base::Status delete_all_but_objects(BackupClient& client, std::uint32_t database) {
  std::string cursor = "0";
  do {
    OSTRAKA_ASSIGN(const client::Reply page, client.call({"SCAN", cursor}, database));
    if (page.items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "the reply to SCAN");
    }
    for (const client::Reply& key : page.items[1].items) {
      if (!chunk_store::is_store_key(key.text)) {
        OSTRAKA_TRY(client.call({"UNLINK", key.text}, database));
      }
    }
    cursor = page.items[0].text;
  } while (cursor != "0");
  return {};
}

base::Status discard_restore(BackupClient& client, bool keeps_keys) {
  OSTRAKA_ASSIGN(const client::Reply note, client.call({kBackupCommand, "RESTORING"}));
  OSTRAKA_ASSIGN(const auto listed, closed_databases(client));
  const std::vector<std::uint32_t> closed = listed.value_or(std::vector<std::uint32_t>());
  if (note.text.empty() && closed.empty()) {
    fmt::print("there is no unfinished restore\n");
    return {};
  }
  const std::optional<RestorePosition> last =
      keeps_keys ? std::nullopt : position_in_marker(note.text);
  const auto has_reached = [&last](std::uint32_t database) {
    return last.has_value() && database <= last->furthest;
  };
  if (closed.empty() && last.has_value() && last->database != kAfterAllDatabases) {
    return base::fail(base::ErrorCode::unsupported,
                      "this restore has not closed its databases, so they may have keys of "
                      "clients: flush what it wrote, and add --keep-keys");
  }
  OSTRAKA_ASSIGN(const auto there, client.keyspaces(0));
  for (const model::KeyspaceRecord& keyspace : there) {
    if (backup::is_leaderless(keyspace) && has_reached(keyspace.database) &&
        std::ranges::binary_search(closed, keyspace.database)) {
      return base::fail(base::ErrorCode::unsupported,
                        fmt::format("'{0}' is leaderless, and cannot be flushed: run 'ostraka "
                                    "keyspace drop {0}', and then this command again",
                                    keyspace.name));
    }
  }
  for (const std::uint32_t database : closed) {
    const bool exists = database < backup::kMetaShardDatabases ||
                        std::ranges::any_of(
                            there,
                            [database](const model::KeyspaceRecord& each) {
                              return each.database == database && !is_etcd(each);
                            });
    if (!exists || !has_reached(database)) {
      continue;
    }
    if (std::ranges::binary_search(closed, chunk_store::kServesStoreKeys + database)) {
      OSTRAKA_TRY(delete_all_but_objects(client, database));
    } else {
      OSTRAKA_TRY(client.call({"FLUSHDB"}, database));
    }
  }
  OSTRAKA_TRY(closed.empty() ? base::Status() : close_databases(client, {}));
  OSTRAKA_TRY(client.call({kBackupCommand, "RESTORING", ""}));
  fmt::print("abandoned the restore: the databases that it had closed are {} and open\n",
             keeps_keys ? "incomplete" : "empty");
  for (const model::KeyspaceRecord& keyspace : there) {
    if (is_etcd(keyspace) &&
        etcd_status(client, keyspace.id).value_or(etcd::StoreStatus()).is_loading) {
      fmt::print("the etcd keyspace '{}' stays closed until you drop it or restore it\n",
                 keyspace.name);
    }
  }
  return {};
}

}  // namespace

std::optional<RestorePosition> position_in_marker(std::string_view note) {
  std::vector<std::uint64_t> numbers;
  for (const auto word : note | std::views::split(' ') | std::views::drop(1)) {
    numbers.push_back(codec::parse_resp_unsigned({word.begin(), word.end()}).value_or(0));
  }
  if (numbers.size() < 2) {
    return std::nullopt;
  }
  return RestorePosition{
      .database = numbers[0], .keys = numbers[1], .furthest = numbers[numbers.size() > 2 ? 2 : 0]};
}

base::Status RestoreClosure::read() {
  if (closed_.empty()) {
    OSTRAKA_ASSIGN(before_, closed_databases(client_));
  }
  return {};
}

bool RestoreClosure::was_closed(std::uint32_t database) const {
  return before_.has_value() && std::ranges::binary_search(*before_, database);
}

base::Status RestoreClosure::close(std::vector<std::uint32_t> databases, const std::string& note) {
  OSTRAKA_TRY(check_no_keys_lost(before_));
  if (before_.has_value() && position_in_marker(note).has_value() &&
      !std::ranges::includes(databases, *before_)) {
    return base::fail(base::ErrorCode::already_exists,
                      "a different restore has not finished: repeat its command, or run 'ostraka "
                      "backup abandon'");
  }
  // This marker has no position, so it cannot make a later run skip keys. A cluster that accepts no
  // restore rejects it.
  if (note.empty()) {
    OSTRAKA_TRY(client_.call({kBackupCommand, "RESTORING", "starting"}));
    has_made_note_ = true;
  }
  if (!before_.has_value()) {
    print_error(
        "warning: before cluster version 7, clients can read and write the databases while they "
        "are incomplete: keep them away");
    return {};
  }
  closed_ = std::move(databases);
  return close_databases(client_, closed_);
}

void RestoreClosure::undo() {
  if ((closed_.empty() || close_databases(client_, *before_).has_value()) && has_made_note_) {
    static_cast<void>(client_.call({kBackupCommand, "RESTORING", ""}));  // or `status` shows it
  }
}

base::Status RestoreClosure::check() {
  OSTRAKA_ASSIGN(const auto now, closed_databases(client_));
  OSTRAKA_TRY(check_no_keys_lost(now));
  if (now.value_or(closed_) != closed_) {
    return base::fail(base::ErrorCode::conflict, "the restore was abandoned or replaced meanwhile");
  }
  return {};
}

base::Status RestoreClosure::open() {
  return closed_.empty() ? base::Status() : close_databases(client_, {});
}

int abandon_restore(BackupClient& client, bool keeps_keys) {
  const base::Status done = discard_restore(client, keeps_keys);
  return done.has_value() ? kExitOk : refuse_restore(done.error(), kExitFailed);
}

}  // namespace ostraka::cli
