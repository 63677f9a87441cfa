#include "storage/etcd/backup_rows.h"

#include "storage/etcd/auth/auth.h"
#include "storage/etcd/internal/extension.h"
#include "storage/etcd/internal/layout.h"
#include "storage/etcd/internal/leases.h"
#include "storage/etcd/store.h"

#include <utility>

namespace ostraka::etcd {
namespace {

static_assert(kExtensionRowKey.front() == static_cast<char>(RowKind::extension));
static_assert(kValueRowsBegin.front() == static_cast<char>(RowKind::value));

bool is_of_kind(base::ByteView key, RowKind kind) {
  return key.starts_with(static_cast<char>(kind));
}

}  // namespace

struct BackedUpHeader {
  Header header;
  Extension extension = {};
};

bool is_restored_row(base::ByteView key) {
  return key == kHeaderRowKey || key == kExtensionRowKey || is_of_kind(key, RowKind::lease) ||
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
    known_ = std::make_shared<BackedUpHeader>(BackedUpHeader{.header = header});
    batch.revision = header.revision;
    batch.generation = header.generation;
  } else if (known_ == nullptr) {
    return corrupt_row("a backup does not start with the header row");
  } else if (key == kExtensionRowKey) {
    BackedUpHeader extended{.header = known_->header};
    OSTRAKA_ASSIGN(extended.extension, decode_extension(value, extended.header));
    known_ = std::make_shared<BackedUpHeader>(std::move(extended));
  } else if (is_of_kind(key, RowKind::lease)) {
    OSTRAKA_ASSIGN(const Lease lease, decode_lease_row(key, value));
    if (!known_->extension.has_ended(lease.id)) {
      batch.leases.push_back(lease_record_of(lease, known_->header, known_->extension));
    }
  } else if (is_of_kind(key, RowKind::value)) {
    OSTRAKA_ASSIGN(const Record record, decode_record(value));
    if (known_->extension.deletion_of(key.substr(1), record) == nullptr) {
      batch.kvs.push_back(key_value_of(key.substr(1), record));
    }
  } else {
    batch.auth_rows.push_back({.key = std::string(key), .value = std::string(value)});
  }
  return {};
}

}  // namespace ostraka::etcd
