// Base64 (RFC 4648), in which JSON carries bytes. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::etcd {

// Writes the standard alphabet, with padding.
void append_base64(base::ByteView bytes, std::string& out);
// Accepts the standard and the URL alphabet, with or without padding, and ignores line breaks.
// Empty if the text is not base64.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace ostraka::etcd
