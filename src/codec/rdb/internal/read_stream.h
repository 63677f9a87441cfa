// Decodes an RDB stream value, starting after its type byte.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/rdb/value.h"

#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::rdb {

// The stream encodings. Redis 7.0 added entry counts, 7.2 the consumers' active time, 8.6
// idempotent producers, and 8.8 pending entries released by their consumer.
enum class StreamForm : std::uint8_t {
  first = 15,
  counting = 19,
  active = 21,
  idempotent = 26,
  releasing = 27
};

// `string` reads the next string from `in`. Returns false if the value is corrupt.
[[nodiscard]] bool read_stream(StreamForm form, base::Reader& in,
                               const std::function<std::string()>& string, Visitor& visitor);

}  // namespace ostraka::rdb
