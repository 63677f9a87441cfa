// Texts within SVG.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::lab {

// As the content of an element or of an attribute in quotation marks: it stays text.
[[nodiscard]] std::string escape(std::string_view text);

}  // namespace ostraka::lab
