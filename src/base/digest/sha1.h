// SHA-1 (FIPS 180-4): the names that Redis gives to scripts. No protection against anybody.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"

#include <string>

namespace ostraka::base {

// 40 hexadecimal digits, in lower case.
[[nodiscard]] std::string sha1_hex(ByteView bytes);

}  // namespace ostraka::base
