// SHA-1 (FIPS 180-4), which Redis uses to identify scripts. Not for security.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"

#include <string>

namespace ostraka::base {

// 40 hexadecimal digits, in lower case.
[[nodiscard]] std::string sha1_hex(ByteView bytes);

}  // namespace ostraka::base
