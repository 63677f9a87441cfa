// Text escaping for SVG.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::lab {

// Escapes text for element content or a quoted attribute.
[[nodiscard]] std::string escape(std::string_view text);

}  // namespace ostraka::lab
