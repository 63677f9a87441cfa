// Parses integers by the rules of Redis.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>

namespace ostraka::codec {

// Parses a 64-bit decimal integer in canonical form: no sign other than '-', no leading zero, no
// spaces, no trailing text. nullopt for anything else, or if it is out of range.
[[nodiscard]] std::optional<std::int64_t> parse_resp_integer(base::ByteView text);
// The same for an unsigned 64-bit integer.
[[nodiscard]] std::optional<std::uint64_t> parse_resp_unsigned(base::ByteView text);

}  // namespace ostraka::codec
