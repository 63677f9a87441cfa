#include "platform/engine_rocksdb/integrity/read_errors.h"

#include <rocksdb/slice.h>
#include <rocksdb/version.h>

#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// Later versions report every error, and may create errors that they handle themselves.
constexpr bool kDropsReadErrors = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 807;

constinit thread_local rocksdb::Status* first_read_error = nullptr;

}  // namespace

ReadErrorScope::ReadErrorScope(rocksdb::Status& first)
    : outer_(std::exchange(first_read_error, kDropsReadErrors ? &first : nullptr)) {}

ReadErrorScope::~ReadErrorScope() { first_read_error = outer_; }

void note_read_error(const rocksdb::Status& status) {
  if (!status.ok() && first_read_error != nullptr && first_read_error->ok()) {
    *first_read_error = status;
  }
}

// The constructor rocksdb::Status(Code, SubCode, const Slice&, const Slice&, Severity).
// NOLINTBEGIN(readability-function-size,misc-use-internal-linkage): the signature is RocksDB's
using StatusConstructor = void(rocksdb::Status*, rocksdb::Status::Code, rocksdb::Status::SubCode,
                               const rocksdb::Slice&, const rocksdb::Slice&,
                               rocksdb::Status::Severity);
StatusConstructor construct_status asm(
    "__real__ZN7rocksdb6StatusC1ENS0_4CodeENS0_7SubCodeERKNS_5SliceES5_NS0_8SeverityE");
StatusConstructor construct_and_note asm(
    "__wrap__ZN7rocksdb6StatusC1ENS0_4CodeENS0_7SubCodeERKNS_5SliceES5_NS0_8SeverityE");

void construct_and_note(rocksdb::Status* status, rocksdb::Status::Code code,
                        rocksdb::Status::SubCode subcode, const rocksdb::Slice& message,
                        const rocksdb::Slice& detail, rocksdb::Status::Severity severity) {
  construct_status(status, code, subcode, message, detail, severity);
  if (code == rocksdb::Status::kCorruption) {
    note_read_error(*status);
  }
}
// NOLINTEND(readability-function-size,misc-use-internal-linkage)

}  // namespace ostraka::engine_rocksdb
