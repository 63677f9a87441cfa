// Order-preserving encoding of a byte string that is followed by other fields in a key.
// Format: docs/formats/engine.md. Threads: none.
#pragma once

#include "base/bytes.h"

#include <string>

namespace ostraka::versioned {

// Order-preserving form of a byte string that can be followed by something else: 0x00 becomes
// 0x00 0xff, and 0x00 0x01 ends it.
void append_terminated(std::string& out, base::ByteView bytes);
// Decodes one terminated string from the front of `in`. Returns false if it is malformed.
[[nodiscard]] bool take_terminated(base::ByteView& in, std::string& out);

}  // namespace ostraka::versioned
