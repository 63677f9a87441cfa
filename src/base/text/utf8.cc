#include "base/text/utf8.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::base {

namespace {

// The length of the sequence of several bytes that begins `text`; 0 if it is invalid.
std::size_t multibyte_length(ByteView text) {
  const auto lead = static_cast<std::uint8_t>(text.front());
  const std::size_t length = lead < 0xe0 ? 2 : (lead < 0xf0 ? 3 : 4);
  if (lead < 0xc2 || lead > 0xf4 || text.size() < length) {
    return 0;
  }
  std::uint32_t point = lead & (0x7fU >> length);
  for (const char each : text.substr(1, length - 1)) {
    if ((static_cast<std::uint8_t>(each) & 0xc0U) != 0x80) {
      return 0;
    }
    point = (point << 6U) | (static_cast<std::uint8_t>(each) & 0x3fU);
  }
  const bool is_overlong = (length == 3 && point < 0x800) || (length == 4 && point < 0x1'0000);
  const bool is_surrogate = point >= 0xd800 && point <= 0xdfff;
  return is_overlong || is_surrogate || point > 0x10'ffff ? 0 : length;
}

}  // namespace

bool is_utf8(ByteView text) {
  while (!text.empty()) {
    const std::size_t length =
        static_cast<std::uint8_t>(text.front()) < 0x80 ? 1 : multibyte_length(text);
    if (length == 0) {
      return false;
    }
    text.remove_prefix(length);
  }
  return true;
}

}  // namespace ostraka::base
