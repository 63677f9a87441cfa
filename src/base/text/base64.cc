#include "base/text/base64.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace ostraka::base {
namespace {

constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t kNoDigit = 64;

constexpr std::array<std::uint8_t, 256> kDigitValues = [] {
  std::array<std::uint8_t, 256> values{};
  values.fill(kNoDigit);
  for (std::size_t i = 0; i < kBase64Digits.size(); ++i) {
    values[static_cast<unsigned char>(kBase64Digits[i])] = static_cast<std::uint8_t>(i);
  }
  values['-'] = values['+'];
  values['_'] = values['/'];
  return values;
}();

}  // namespace

void append_base64(ByteView bytes, std::string& out) {
  std::size_t at = out.size();
  out.append((bytes.size() + 2) / 3 * 4, '=');
  std::uint32_t bits = 0;
  unsigned count = 0;
  for (const char byte : bytes) {
    bits = (bits << 8) | static_cast<unsigned char>(byte);
    for (count += 8; count >= 6;) {
      count -= 6;
      out[at++] = kBase64Digits[(bits >> count) % 64];
    }
  }
  if (count > 0) {
    out[at] = kBase64Digits[(bits << (6 - count)) % 64];
  }
}

std::string to_base64_url(ByteView bytes) {
  std::string text;
  append_base64(bytes, text);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

std::optional<std::string> decode_base64(std::string_view text) {
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3);
  std::uint32_t bits = 0;
  unsigned count = 0;
  std::size_t padding = 0;
  for (const char digit : text) {
    const std::uint8_t value = kDigitValues[static_cast<unsigned char>(digit)];
    if (value != kNoDigit && padding == 0) {
      bits = (bits << 6) | value;
      count += 6;
      if (count >= 8) {
        count -= 8;
        bytes.push_back(static_cast<char>(bits >> count));
      }
    } else if (digit == '=') {
      ++padding;
    } else if (digit != '\r' && digit != '\n') {
      return std::nullopt;
    }
  }
  // A last group of one digit holds no byte. Each padding character stands for two unused bits.
  if (count == 6 || (padding != 0 && padding != count / 2)) {
    return std::nullopt;
  }
  return bytes;
}

}  // namespace ostraka::base
