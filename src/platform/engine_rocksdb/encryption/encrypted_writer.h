// Encrypts what RocksDB appends to a file.
#pragma once

#include "port/file_ciphers.h"

#include <rocksdb/file_system.h>

#include <memory>

namespace ostraka::engine_rocksdb {

// The header is written with the first data. A file that RocksDB creates but neither writes nor
// syncs, such as its unused WAL, therefore has no header that a power cut could tear.
//
// `file` may use direct I/O, but the result never does: RocksDB would pad the last block with zeros
// and later overwrite them, which reveals their keystream. The writer aligns the ciphertext itself.
//
// Without a cipher in `begun`, the file can only be synced and truncated.
[[nodiscard]] std::unique_ptr<rocksdb::FSWritableFile> make_encrypted_writer(
    std::unique_ptr<rocksdb::FSWritableFile> file, port::FileCiphers::NewFile begun);

}  // namespace ostraka::engine_rocksdb
