// Stored bytes as one line of text that cannot control a terminal.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::console {

// Control characters and bytes that are not UTF-8 become \n, \r, \t or \xNN.
// Everything else is unchanged.
[[nodiscard]] std::string printable(std::string_view text);

}  // namespace ostraka::console
