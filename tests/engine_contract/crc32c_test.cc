// The hardware CRC32C for large values equals RocksDB's table-based result.
#include "platform/engine_rocksdb/integrity/crc32c.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::engine_rocksdb {
namespace {

TEST(Crc32c, IsCastagnolis) {  // RFC 3720, B.4
  EXPECT_EQ(extend_crc32c(0, "123456789", 9), 0xe3069283U);
  EXPECT_EQ(extend_crc32c(0, std::string(32, '\0').data(), 32), 0x8a9136aaU);
}

TEST(Crc32c, IsWhatRocksDbComputesForEveryLengthAndPlace) {
  std::string bytes;
  for (unsigned i = 0; i < 100; ++i) {
    bytes.push_back(static_cast<char>(i * 37 + 11));
  }
  for (std::size_t begin = 0; begin < 9; ++begin) {
    for (std::size_t size = 0; begin + size <= bytes.size(); ++size) {
      const char* const part = bytes.data() + begin;
      EXPECT_EQ(extend_crc32c(7, part, size), extend_crc32c_by_table(7, part, size)) << size;
    }
  }
}

}  // namespace
}  // namespace ostraka::engine_rocksdb
