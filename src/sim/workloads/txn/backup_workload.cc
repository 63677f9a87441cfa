#include "sim/workloads/txn/backup_workload.h"

#include "storage/versioned/record.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kLeaseMs = "3600000";  // longer than any run
// Between pages, so that a backup lasts long enough to meet splits, merges and moves.
constexpr std::int64_t kPauseMsMax = 600;
constexpr std::int64_t kListingPauseMsMax = 100;

}  // namespace

void BackupWorkload::fix(std::size_t at) {
  Command command{0, {"OSTRAKA.BACKUP", "FIX", kLeaseMs}};
  std::vector<std::string> keyspaces;
  for (const std::uint32_t database : options_.databases) {
    keyspaces.push_back(std::to_string(keyspace_of({.database = database, .name = {}}).value()));
    command.words.insert(command.words.end(), {keyspaces.back(), "0"});
  }
  ask(at, command, [this, at, keyspaces, before = links()](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      next(at);
      return;
    }
    Look look{.timestamp = std::stoll(reply.items.at(0)),
              .links_min = before,
              .links_max = links() + 1,
              .rounds = std::vector<std::uint64_t>(options_.keys)};
    read_page(at, at_database(keyspaces, std::move(look), previous_[at], 0));
  });
}

BackupWorkload::Backup BackupWorkload::at_database(std::vector<std::string> keyspaces, Look look,
                                                   Look base, std::size_t database) {
  const codec::Timestamp after =
      base.timestamp != 0 && base.timestamp < look.timestamp ? look.timestamp : 0;
  return {.keyspaces = std::move(keyspaces),
          .look = std::move(look),
          .base = std::move(base),
          .database = database,
          .changes_after = after};
}

BackupWorkload::Command BackupWorkload::next_request(const Backup& backup) const {
  const bool lists = backup.changes_after != 0;
  Command command{0,
                  {"OSTRAKA.BACKUP", lists ? "CHANGES" : "ROWS", backup.keyspaces[backup.database],
                   std::to_string(backup.look.timestamp),
                   std::to_string(lists ? backup.changes_after : backup.look.timestamp),
                   backup.position, backup.cursor}};
  if (backup.selected.has_value()) {
    command.words.push_back(codec::select_next_rows(*backup.selected, backup.cursor));
  }
  return command;
}

void BackupWorkload::read_page(std::size_t at, Backup backup) {
  const Command command = next_request(backup);
  ask(at, command, [this, at, so_far = std::move(backup)](const Reply& reply) mutable {
    if (reply.outcome == Outcome::failed && reply.text.starts_with("ERR")) {
      next(at);  // ask() has failed the run, unless this error is excused
    } else if (reply.outcome == Outcome::ok && add_page(so_far, reply.text)) {
      world_.mark("backup_complete");
      check(so_far.look);
      previous_[at] = so_far.look;
      next(at);
    } else {
      const std::int64_t pause_ms =
          stopped_ ? 1
                   : prng_.between(1, so_far.changes_after != 0 ? kListingPauseMsMax : kPauseMsMax);
      client(at).executor().run_at(world_.now() + base::Duration::milliseconds(pause_ms),
                                   [this, at, rest = std::move(so_far)] { read_page(at, rest); });
    }
  });
}

bool BackupWorkload::add_page(Backup& backup, base::ByteView page) {
  if (backup.changes_after != 0 ? add_changed_keys(backup, page) : add_rows(backup, page)) {
    backup = at_database(std::move(backup.keyspaces), std::move(backup.look),
                         std::move(backup.base), backup.database + 1);
  }
  return backup.database == options_.databases.size();
}

// Makes the two passes of storage/backup/read_plan.cc.
bool BackupWorkload::add_changed_keys(Backup& backup, base::ByteView page) {
  const std::optional<codec::ChangedKeys> keys = codec::read_changed_keys(page);
  const auto summaries = codec::read_key_summaries(keys.value_or(codec::ChangedKeys()).summaries);
  if (!keys.has_value() || !summaries.has_value()) {
    world_.fail("I-X5: a page of changed keys is malformed");
    return false;
  }
  for (const codec::KeySummary& summary : *summaries) {
    backup.changed.emplace(summary.key);
  }
  const bool has_gap = keys->gap != codec::ChangeGap::none;
  backup.position = has_gap ? base::ByteView() : keys->position;
  backup.cursor = has_gap ? base::ByteView() : keys->cursor;
  if (!backup.cursor.empty()) {
    return false;
  }
  const bool was_first_pass = backup.changes_after == backup.look.timestamp;
  backup.changes_after = was_first_pass && !has_gap ? backup.base.timestamp : 0;
  if (was_first_pass || has_gap) {
    return false;
  }
  world_.mark("backup_from_stream");
  for (std::size_t place = 0; place < options_.keys; ++place) {
    if (key_at(place).database == options_.databases[backup.database]) {
      backup.look.rounds[place] = backup.base.rounds[place];
    }
  }
  backup.selected.emplace();
  for (const std::string& key : backup.changed) {
    backup.selected->push_back({.lower = key, .is_single = true});
  }
  return backup.changed.empty();
}

bool BackupWorkload::add_rows(Backup& backup, base::ByteView page) {
  const std::optional<codec::MvccRows> rows = codec::read_mvcc_rows(page);
  if (!rows.has_value()) {
    world_.fail("I-X5: a page of a backup is malformed");
    return false;
  }
  for (base::Reader in(rows->rows); rows->kind == codec::RowKind::record && in.remaining() > 0;) {
    const base::ByteView key = in.bytes();
    const base::Result<versioned::Record> record = versioned::decode_record(in.bytes());
    if (!record.has_value() || key <= backup.last_key) {
      world_.fail("I-X5: a row of a backup is malformed, repeated or out of order");
      return false;
    }
    backup.last_key = key;
    for (std::size_t place = 0; place < options_.keys; ++place) {
      if (key.ends_with(key_at(place).name)) {
        backup.look.rounds[place] = record->value.size();
      }
    }
  }
  backup.position = rows->position;
  backup.cursor = rows->cursor;
  return backup.cursor.empty() ||
         (backup.selected.has_value() &&
          (codec::kind_at(backup.cursor) != codec::RowKind::record ||
           codec::select_next_rows(*backup.selected, backup.cursor).empty()));
}

}  // namespace ostraka::sim::internal
