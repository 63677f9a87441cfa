// Bytes as two lowercase hexadecimal digits each. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::base {

[[nodiscard]] std::string to_hex(ByteView bytes);
// Accepts only what to_hex() writes, so that a token has one spelling.
[[nodiscard]] std::optional<std::string> decode_hex(std::string_view text);

}  // namespace ostraka::base
