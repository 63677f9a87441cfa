#include "cli/terminal/printable.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace ostraka::console {
namespace {

// The length of the printable UTF-8 character that `text` begins with, or 0.
std::size_t printable_length(std::string_view text) {
  const auto byte = [text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  if (byte(0) < 0x80) {
    return byte(0) >= 0x20 && byte(0) != 0x7f ? 1 : 0;
  }
  const std::size_t length = byte(0) >= 0xf0 ? 4 : byte(0) >= 0xe0 ? 3 : 2;
  const bool is_whole = byte(0) >= 0xc2 && byte(0) <= 0xf4 && text.size() >= length &&
                        std::ranges::all_of(text.substr(1, length - 1), [](char each) {
                          return (static_cast<unsigned char>(each) >> 6U) == 2;
                        });
  const bool is_c1_control = is_whole && byte(0) == 0xc2 && byte(1) < 0xa0;
  return is_whole && !is_c1_control ? length : 0;
}

}  // namespace

std::string printable(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t length = printable_length(text);
    const char first = text.front();
    if (length > 0) {
      out += text.substr(0, length);
    } else if (first == '\n' || first == '\r' || first == '\t') {
      out += first == '\n' ? "\\n" : first == '\r' ? "\\r" : "\\t";
    } else {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(first));
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

}  // namespace ostraka::console
