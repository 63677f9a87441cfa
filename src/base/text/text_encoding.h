// Converts user-supplied text files to UTF-8.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <string>

namespace ostraka::base {

// Returns the text without a byte-order mark, converted from UTF-16 if the mark says so.
// Errors: invalid_argument; the context names the encoding and says how to save the file.
[[nodiscard]] Result<std::string> to_utf8(ByteView bytes);

}  // namespace ostraka::base
