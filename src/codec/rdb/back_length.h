// The two encodings of the length that follows each item of a listpack.
//
// For items of 2^14 - 1, 2^21 - 1 and 2^28 - 1 bytes, Redis before 8.8 and Valkey before 9.1 use
// one byte more than later versions. Each server reads only its own encoding and aborts on the
// other, and no byte sequence is valid in both. This module reads both and writes the padded one.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::rdb {

enum class BackLength : std::uint8_t { padded, minimal };

// `stream` is what follows the type byte of a stream value. Returns the value in the wanted
// encoding, or nothing if the value is the same in both encodings or is damaged.
[[nodiscard]] std::optional<std::string> recode_stream(base::ByteView stream, BackLength wanted);

}  // namespace ostraka::rdb
