// Observes the errors that RocksDB meets on this thread, whether or not it reports them.
//
// Before 8.7 its merging iterator drops the error of a level's next table and continues without the
// rest of that level (docs/design/0033). Errors are therefore collected where they arise: I/O
// errors in our file system (environment.cc), corruption in the constructor of rocksdb::Status,
// which the linker routes through this module (CMakeLists.txt, --wrap).
#pragma once

#include <rocksdb/status.h>

namespace ostraka::engine_rocksdb {

// While it exists, the first error on this thread is stored in `first`, if that is still OK.
class ReadErrorScope {
 public:
  explicit ReadErrorScope(rocksdb::Status& first);
  ~ReadErrorScope();
  ReadErrorScope(const ReadErrorScope&) = delete;
  ReadErrorScope& operator=(const ReadErrorScope&) = delete;

 private:
  rocksdb::Status* outer_;
};

// Does nothing for an OK status or outside a scope.
void note_read_error(const rocksdb::Status& status);

}  // namespace ostraka::engine_rocksdb
