#include "platform/engine_rocksdb/integrity/crc32c.h"

#include <cstring>

namespace ostraka::engine_rocksdb {
namespace {

#if defined(__x86_64__)
[[gnu::target("sse4.2")]] std::uint32_t extend_by_instruction(std::uint32_t crc, const char* bytes,
                                                              std::size_t size) {
  std::uint64_t state = ~crc;
  for (; size >= sizeof(std::uint64_t); size -= sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes, sizeof word);
    state = __builtin_ia32_crc32di(state, word);
    bytes += sizeof word;
  }
  auto rest = static_cast<std::uint32_t>(state);
  for (; size > 0; --size) {
    rest = __builtin_ia32_crc32qi(rest, static_cast<unsigned char>(*bytes++));
  }
  return ~rest;
}
#endif

}  // namespace

std::uint32_t extend_crc32c(std::uint32_t crc, const char* bytes, std::size_t size) {
#if defined(__x86_64__)
  static const bool kHasInstruction = __builtin_cpu_supports("sse4.2") != 0;
  if (kHasInstruction) {
    return extend_by_instruction(crc, bytes, size);
  }
#endif
  return extend_crc32c_by_table(crc, bytes, size);
}

}  // namespace ostraka::engine_rocksdb
