// Writes JSON strings, for output that needs no JSON library. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <string>

namespace ostraka::base {

enum class JsonEscape : std::uint8_t {
  controls,                 // the text must be UTF-8
  all_but_printable_ascii,  // any bytes; each stands for the code point with its value
};

// Appends the text with its quotation marks.
void append_json_string(ByteView text, std::string& out, JsonEscape escape = JsonEscape::controls);

}  // namespace ostraka::base
