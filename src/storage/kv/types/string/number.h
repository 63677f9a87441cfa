// Integers as INCR parses and formats them: signed 64-bit decimals in canonical form (no plus sign,
// leading zeros, blanks or -0). Independent of the locale.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

[[nodiscard]] std::optional<std::int64_t> parse_integer(base::ByteView text);

// Replaces the content of `out`.
void write_integer(std::int64_t value, std::string& out);

// None on overflow.
[[nodiscard]] std::optional<std::int64_t> checked_add(std::int64_t a, std::int64_t b);

}  // namespace ostraka::kv
