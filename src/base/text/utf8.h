// Validates UTF-8 (RFC 3629, section 4). Threads: pure functions.
#pragma once

#include "base/bytes.h"

namespace ostraka::base {

// Rejects overlong forms, surrogates and code points above U+10FFFF, as JSON parsers do.
[[nodiscard]] bool is_utf8(ByteView text);

}  // namespace ostraka::base
