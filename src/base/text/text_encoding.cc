#include "base/text/text_encoding.h"

#include <cstdint>
#include <utility>

namespace ostraka::base {
namespace {

constexpr ByteView kUtf8Mark = "\xEF\xBB\xBF";
constexpr ByteView kLittleMark = "\xFF\xFE";
constexpr ByteView kBigMark = "\xFE\xFF";

void append_utf8(std::uint32_t code, std::string& out) {
  const auto add = [&out](std::uint32_t byte) { out.push_back(static_cast<char>(byte)); };
  if (code < 0x80) {
    add(code);
    return;
  }
  if (code < 0x800) {
    add(0xC0 | code >> 6U);
  } else {
    if (code < 0x10000) {
      add(0xE0 | code >> 12U);
    } else {
      add(0xF0 | code >> 18U);
      add(0x80 | (code >> 12U & 0x3F));
    }
    add(0x80 | (code >> 6U & 0x3F));
  }
  add(0x80 | (code & 0x3F));
}

Result<std::string> from_utf16(ByteView bytes, bool little) {
  const auto unit = [&](std::size_t at) -> std::uint32_t {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    return little ? first | std::uint32_t{second} << 8U : second | std::uint32_t{first} << 8U;
  };
  const auto is_half = [](std::uint32_t code, std::uint32_t first) {
    return code >= first && code < first + 0x400;
  };
  const auto damaged = [] {
    return fail(ErrorCode::invalid_argument, "damaged UTF-16; save it as UTF-8");
  };
  std::string out;
  std::size_t at = 0;
  while (at + 2 <= bytes.size()) {
    std::uint32_t code = unit(at);
    at += 2;
    if (is_half(code, 0xD800) && at + 2 <= bytes.size() && is_half(unit(at), 0xDC00)) {
      code = 0x10000 + ((code - 0xD800) << 10U) + (unit(at) - 0xDC00);
      at += 2;
    } else if (code == 0 || is_half(code, 0xD800) || is_half(code, 0xDC00)) {
      return damaged();
    }
    append_utf8(code, out);
  }
  if (at != bytes.size()) {
    return damaged();
  }
  return out;
}

}  // namespace

Result<std::string> to_utf8(ByteView bytes) {
  if (bytes.starts_with(kUtf8Mark)) {
    bytes.remove_prefix(kUtf8Mark.size());
  } else if (bytes.starts_with(kLittleMark) || bytes.starts_with(kBigMark)) {
    return from_utf16(bytes.substr(kLittleMark.size()), bytes.starts_with(kLittleMark));
  }
  if (bytes.find('\0') != ByteView::npos) {
    return fail(ErrorCode::invalid_argument,
                "it holds zero bytes, as UTF-16 and UTF-32 do; save it as UTF-8");
  }
  return std::string(bytes);
}

}  // namespace ostraka::base
