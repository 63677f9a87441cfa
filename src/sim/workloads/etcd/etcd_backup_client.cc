#include "sim/workloads/etcd/etcd_backup_client.h"

#include "codec/txn/mvcc.h"
#include "gateway/resp/server_info.h"
#include "storage/versioned/record.h"

#include <optional>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kEtcdRetentionMs = "3600000";  // longer than any run
// Before each page, so that writes, expiries, compactions and faults fall into the backup.
constexpr std::int64_t kEtcdPagePauseMsMax = 1000;
// A stored key starts with its keyspace and its generation (docs/formats/state.md).
constexpr std::size_t kStoredKeyPrefixBytes = 8;

}  // namespace

EtcdBackupClient::EtcdBackupClient(World& world, EtcdHistory& history, Options options)
    : world_(world),
      history_(history),
      options_(options),
      prng_(world.prng().next()),
      client_(world, "etcd_backup", prng_.next()),
      keyspace_(std::to_string(world.shard_inspector()
                                   .keyspace(options.database)
                                   .value_or(model::KeyspaceId())
                                   .value())) {}

void EtcdBackupClient::start() {
  after(2 * options_.pause_ms, &EtcdBackupClient::choose_timestamp);
}

void EtcdBackupClient::after(std::int64_t ms_max, void (EtcdBackupClient::*step)()) {
  const auto pause = base::Duration::milliseconds(prng_.between(1, is_stopped_ ? 20 : ms_max));
  client_.executor().run_at(world_.now() + pause, [this, step] { (this->*step)(); });
}

void EtcdBackupClient::choose_timestamp() {
  if (is_stopped_ && !history_.backups.empty()) {
    is_finished_ = true;
    return;
  }
  current_ = {.backup = {.floor = history_.highest_seen,
                         .sent = world_.now(),
                         .known_leases = history_.leases}};
  std::vector<std::string> words{"OSTRAKA.BACKUP", "FIX", kEtcdRetentionMs, keyspace_, "0"};
  if (options_.includes_meta_shard) {
    words.insert(words.end(), {std::to_string(gateway::resp::keyspace_of(0).value()), "0"});
  }
  client_.send(words, [this](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      world_.note("etcd_backup: FIX ended with " + reply.text);
      after(kEtcdPagePauseMsMax, &EtcdBackupClient::choose_timestamp);
      return;
    }
    current_.timestamp = reply.items.at(0);
    current_.backup.returned = world_.now();
    current_.backup.operations_begun = history_.operations.size();
    current_.backup.last_lease = history_.last_lease;
    after(kEtcdPagePauseMsMax, &EtcdBackupClient::read_page);
  });
}

void EtcdBackupClient::read_page() {
  client_.send({"OSTRAKA.BACKUP", "ROWS", keyspace_, current_.timestamp, current_.timestamp,
                current_.position, current_.cursor},
               [this](const Reply& reply) { on_page(reply); });
}

void EtcdBackupClient::on_page(const Reply& reply) {
  if (reply.outcome != Outcome::ok) {
    if (!reply.text.starts_with("ERR") || reply.text.contains("stored data is damaged")) {
      after(kEtcdPagePauseMsMax, &EtcdBackupClient::read_page);
    } else if (world_.marks().contains("operator_recover_lost")) {
      start();  // a recovered shard retains no old versions
    } else {
      world_.fail("I-E4: a page of a backup ended with '" + reply.text + "'");
    }
    return;
  }
  if (const base::Status added = add_page(reply.text); !added.has_value()) {
    world_.fail("I-E4: a backup cannot be restored: " + added.error().to_string());
  } else if (!current_.cursor.empty()) {
    after(kEtcdPagePauseMsMax, &EtcdBackupClient::read_page);
  } else {
    world_.mark(current_.backup.content.leases.empty() ? "etcd_backup" : "etcd_backup_with_leases");
    history_.backups.push_back(std::move(current_.backup));
    start();
  }
}

base::Status EtcdBackupClient::add_page(base::ByteView page) {
  const std::optional<codec::MvccRows> rows = codec::read_mvcc_rows(page);
  if (!rows.has_value()) {
    return base::fail(base::ErrorCode::malformed, "a page");
  }
  for (base::Reader in(rows->rows); rows->kind == codec::RowKind::record && in.remaining() > 0;) {
    const base::ByteView key = in.bytes();
    OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(in.bytes()));
    if (key.size() <= kStoredKeyPrefixBytes || key <= current_.last_key) {
      return base::fail(base::ErrorCode::malformed, "a row is repeated or out of order");
    }
    current_.last_key = key;
    OSTRAKA_TRY(current_.decoder.add(key.substr(kStoredKeyPrefixBytes), record.value,
                                     current_.backup.content));
  }
  current_.position = rows->position;
  current_.cursor = rows->cursor;
  return {};
}

}  // namespace ostraka::sim::internal
