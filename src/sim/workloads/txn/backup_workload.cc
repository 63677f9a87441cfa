#include "sim/workloads/txn/backup_workload.h"

#include "versioned/record.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kLeaseMs = "3600000";  // longer than any run
// Between pages, so that a backup lasts long enough to meet splits, merges and moves.
constexpr std::int64_t kPauseMsMax = 600;

}  // namespace

std::string BackupWorkload::keyspace_id(std::size_t database) const {
  return std::to_string(
      keyspace_of({.database = options_.databases[database], .name = {}}).value());
}

void BackupWorkload::fix(std::size_t at) {
  Command command{0, {"OSTRAKA.BACKUP", "FIX", kLeaseMs}};
  for (std::size_t database = 0; database < options_.databases.size(); ++database) {
    command.words.insert(command.words.end(), {keyspace_id(database), "0"});
  }
  ask(at, command, [this, at, before = links()](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      next(at);
      return;
    }
    read_page(at, {.look = {.timestamp = std::stoll(reply.items.at(0)),
                            .links_min = before,
                            .links_max = links() + 1,
                            .rounds = std::vector<std::uint64_t>(options_.keys)}});
  });
}

void BackupWorkload::read_page(std::size_t at, Backup backup) {
  const std::string timestamp = std::to_string(backup.look.timestamp);
  const Command command{0,
                        {"OSTRAKA.BACKUP", "ROWS", keyspace_id(backup.database), timestamp,
                         timestamp, backup.position, backup.cursor}};
  ask(at, command, [this, at, so_far = std::move(backup)](const Reply& reply) mutable {
    if (reply.outcome == Outcome::failed && reply.text.starts_with("ERR")) {
      next(at);  // ask() has failed the run, unless this error is excused
    } else if (reply.outcome == Outcome::ok && add_page(so_far, reply.text)) {
      world_.mark("backup_complete");
      check(so_far.look);
      next(at);
    } else {
      const std::int64_t pause_ms = stopped_ ? 1 : prng_.between(1, kPauseMsMax);
      client(at).executor().run_at(world_.now() + base::Duration::milliseconds(pause_ms),
                                   [this, at, rest = std::move(so_far)] { read_page(at, rest); });
    }
  });
}

bool BackupWorkload::add_page(Backup& backup, base::ByteView page) {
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
  if (backup.cursor.empty()) {
    backup = {.look = std::move(backup.look), .database = backup.database + 1};
  }
  return backup.database == options_.databases.size();
}

}  // namespace ostraka::sim::internal
