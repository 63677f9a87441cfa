#include "etcd/store/backup_rows.h"

#include "etcd/store/auth/auth.h"
#include "etcd/store/internal/layout.h"
#include "etcd/store/internal/leases.h"
#include "etcd/store/store.h"

namespace ostraka::etcd {
namespace {

static_assert(kValueRowsBegin.front() == static_cast<char>(RowKind::value));

bool is_of_kind(base::ByteView key, RowKind kind) {
  return key.starts_with(static_cast<char>(kind));
}

}  // namespace

bool is_restored_row(base::ByteView key) {
  return key == kHeaderRowKey || is_of_kind(key, RowKind::lease) ||
         is_of_kind(key, RowKind::value) || key.starts_with(auth::kRowPrefix);
}

base::Status BackupRowDecoder::add(base::ByteView key, base::ByteView value, LoadRequest& batch) {
  if (!is_restored_row(key)) {
    return {};
  }
  if (key == kHeaderRowKey) {
    OSTRAKA_ASSIGN(const Header header, decode_header(value));
    if (header.is_loading) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "the etcd keyspace was backed up during a restore or an import");
    }
    lease_clock_ms_ = header.lease_clock_ms;
    batch.revision = header.revision;
    batch.generation = header.generation;
  } else if (!lease_clock_ms_.has_value()) {
    return corrupt_row("a backup does not start with the header row");
  } else if (is_of_kind(key, RowKind::lease)) {
    OSTRAKA_ASSIGN(const Lease lease, decode_lease_row(key, value));
    batch.leases.push_back(lease_record_of(lease, *lease_clock_ms_));
  } else if (is_of_kind(key, RowKind::value)) {
    OSTRAKA_ASSIGN(const Record record, decode_record(value));
    batch.kvs.push_back(key_value_of(key.substr(1), record));
  } else {
    batch.auth_rows.push_back({.key = std::string(key), .value = std::string(value)});
  }
  return {};
}

}  // namespace ostraka::etcd
