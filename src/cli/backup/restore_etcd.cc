#include "cli/backup/restore_etcd.h"

#include "cli/commands.h"
#include "codec/etcd/header_row.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/file.h"
#include "model/etcd_keyspace_id.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/backup_rows.h"
#include "storage/etcd/store.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

namespace ostraka::cli {
namespace {

// Collects the leases, keys and auth rows in the rows that a dump writes as Redis strings.
class EtcdRowSink final : public rdb::KeySink {
 public:
  explicit EtcdRowSink(const model::KeyspaceRecord& keyspace) : keyspace_(keyspace) {}

  // Returns false at the end of the keyspace.
  base::Result<bool> read_more(kv::Dump& dump) {
    return dump.write_more(keyspace_.id, keyspace_.database, *this);
  }

  etcd::LoadRequest take() { return std::exchange(part_, {}); }

  base::Status add_key(const rdb::FileItem& row) override {
    if (!etcd::is_restored_row(row.key)) {
      return {};
    }
    base::Reader in(row.value);
    const std::optional<std::string> value = rdb::read_string(in, client::kArgumentBytesMax);
    if (row.form != kStringForm || !value.has_value() || !in.finished()) {
      return not_a_string();
    }
    const base::Status added = decoder_.add(row.key, *value, part_);
    return added.has_value() ? added : fail(added.error().code, added.error().context);
  }

  base::Status add_to_value(base::ByteView /*bytes*/) override { return not_a_string(); }

 private:
  static constexpr std::uint8_t kStringForm = 0;

  [[nodiscard]] base::Status fail(base::ErrorCode code, const std::string& problem) const {
    return base::fail(code,
                      fmt::format("keyspace '{}' in the backup: {}", keyspace_.name, problem));
  }

  [[nodiscard]] base::Status not_a_string() const {
    return fail(base::ErrorCode::corruption, "a row is not a string");
  }

  const model::KeyspaceRecord& keyspace_;
  etcd::BackupRowDecoder decoder_;
  etcd::LoadRequest part_;
};

}  // namespace

base::Result<bool> check_etcd_backup(kv::Dump& dump, const model::KeyspaceRecord& keyspace) {
  OSTRAKA_TRY(EtcdRowSink(keyspace).read_more(dump));
  OSTRAKA_ASSIGN(const auto header_rows, dump.strings(keyspace.id, etcd::kHeaderRowKey));
  // Restoring it would open an empty keyspace without users.
  if (header_rows.empty() && model::starts_closed(keyspace.id)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("keyspace '{}' in the backup: it was waiting for a restore", keyspace.name));
  }
  OSTRAKA_ASSIGN(const auto auth_rows, dump.strings(keyspace.id, {&etcd::auth::kRowPrefix, 1}));
  return !auth_rows.empty();
}

base::Status restore_etcd(kv::Dump& dump, const model::KeyspaceRecord& keyspace, EtcdLoader& loader,
                          EtcdRevisionPlan revisions, console::Progress& progress) {
  // An older release may have restored its own backup before.
  OSTRAKA_ASSIGN(const auto extension, dump.strings(keyspace.id, etcd::kExtensionRowKey));
  OSTRAKA_ASSIGN(const auto header, dump.strings(keyspace.id, etcd::kHeaderRowKey));
  etcd::KnownRevision own{.at_ms = client::now_ms(),
                          .may_be_long = extension.empty() && !revisions.options.is_short};
  if (!header.empty()) {
    OSTRAKA_ASSIGN(own.revision, etcd::revision_in_header_row(header.front()));
  }
  revisions.recorded.push_back(own);
  OSTRAKA_TRY(loader.add({.revision = revisions.options.min}));
  EtcdRowSink rows(keyspace);
  for (bool has_more = true; has_more;) {
    OSTRAKA_ASSIGN(has_more, rows.read_more(dump));
    OSTRAKA_TRY(loader.add(rows.take()));
    if (progress.is_due()) {
      progress.show(fmt::format("keyspace '{}': {} keys", keyspace.name, loader.keys()));
    }
  }
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, loader.finish(revisions.recorded));
  progress.end();
  fmt::print("etcd keyspace '{}': {} keys, {} leases, now at revision {}\n", keyspace.name,
             loader.keys(), loader.leases(), status.header.revision);
  if (status.header.revision >= etcd::kShortRevisionEnd) {
    print_error(fmt::format(
        "warning: Lua clients, such as APISIX, round revisions of more than 14 digits{}",
        own.may_be_long && own.revision < etcd::kShortRevisionEnd
            ? "; if no client has seen such a revision, drop the keyspace and restore it with "
              "--etcd-short-revisions"
            : ""));
  }
  return {};
}

}  // namespace ostraka::cli
