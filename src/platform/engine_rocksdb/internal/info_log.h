// Writes RocksDB's warnings and errors to a file of bounded size.
//
// RocksDB's own logger is not used: in 7.8.3 it aborts the process at the first message after a
// write found the disk full (WritableFileWriter asserts on an append after an error). Here a
// message that cannot be written is dropped.
#pragma once

#include "port/file_ciphers.h"

#include <rocksdb/env.h>

#include <memory>
#include <string>

namespace ostraka::engine_rocksdb {

// Logs to `path`, and rotates it to `path`.old at 1 MiB. Any thread may write. Never fails: without
// a file, every message is dropped. Messages can quote keys, so they are encrypted with `ciphers`
// unless it is null.
[[nodiscard]] std::shared_ptr<rocksdb::Logger> make_info_log(
    std::string path, std::shared_ptr<const port::FileCiphers> ciphers = nullptr);

}  // namespace ostraka::engine_rocksdb
