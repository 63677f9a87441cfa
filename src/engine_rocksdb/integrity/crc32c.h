// CRC32C (Castagnoli) as RocksDB's files for large values have it.
//
// Debian builds RocksDB for any x86-64 processor, so that it computes this by table, 1.3 ns a byte:
// half of what a flush of large values cost. The linker gives its calls to this function instead
// (CMakeLists.txt, --wrap), which uses the instruction where there is one.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ostraka::engine_rocksdb {

// The checksum of what `crc` is the checksum of, followed by `size` bytes.
[[nodiscard]] std::uint32_t extend_crc32c(
    std::uint32_t crc, const char* bytes,
    std::size_t size) asm("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");
// RocksDB's own.
[[nodiscard]] std::uint32_t extend_crc32c_by_table(
    std::uint32_t crc, const char* bytes,
    std::size_t size) asm("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

}  // namespace ostraka::engine_rocksdb
