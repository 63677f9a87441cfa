// Encrypts every file that RocksDB writes, in the format of port/file_ciphers.h. RocksDB sees only
// plaintext offsets and sizes.
//
// Files are append-only, so whatever would overwrite one is refused. RocksDB needs none of that
// with the options of this module.
#pragma once

#include "port/file_ciphers.h"

#include <rocksdb/file_system.h>

#include <memory>

namespace ostraka::engine_rocksdb {

// If the files of `files` are CachedFiles (fetch/disk_wait.h), so are those of the result.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_encryption(
    const std::shared_ptr<rocksdb::FileSystem>& files,
    std::shared_ptr<const port::FileCiphers> ciphers);

}  // namespace ostraka::engine_rocksdb
