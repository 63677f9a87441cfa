// Base64 (RFC 4648). Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::base {

// Writes the standard alphabet, with padding.
void append_base64(ByteView bytes, std::string& out);
// Writes the URL alphabet (section 5), without padding.
[[nodiscard]] std::string to_base64_url(ByteView bytes);
// Accepts the standard and the URL alphabet, with or without padding, and ignores line breaks.
// Empty if the text is not base64.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace ostraka::base
