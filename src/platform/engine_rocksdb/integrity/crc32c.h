// Hardware CRC32C (Castagnoli) for RocksDB's blob files.
//
// Debian builds RocksDB for generic x86-64, so it uses a lookup table at 1.3 ns per byte, which is
// half the cost of flushing large values. The linker redirects its calls to this function
// (CMakeLists.txt, --wrap), which uses the CPU instruction if available.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ostraka::engine_rocksdb {

// Extends the checksum `crc` by `size` bytes.
[[nodiscard]] std::uint32_t extend_crc32c(
    std::uint32_t crc, const char* bytes,
    std::size_t size) asm("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");
// RocksDB's own implementation.
[[nodiscard]] std::uint32_t extend_crc32c_by_table(
    std::uint32_t crc, const char* bytes,
    std::size_t size) asm("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

}  // namespace ostraka::engine_rocksdb
