#include "gateway/resp/types/key/scan_cursor.h"

#include "base/assert.h"
#include "base/hash.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// The tail length for a new anchor. It fits both formats.
constexpr std::size_t kFreshTailBytes = 3;

const CursorFormat& format_of(std::uint64_t cursor) {
  return (cursor >> 53U) == 0 ? kShortCursors : kLongCursors;
}

std::uint64_t pack(base::ByteView bytes, std::size_t width) {
  std::uint64_t packed = 0;
  for (std::size_t i = 0; i < width; ++i) {
    packed = (packed << 8U) | (i < bytes.size() ? static_cast<unsigned char>(bytes[i]) : 0U);
  }
  return packed;
}

// Returns nullopt if bytes beyond the length are set.
std::optional<std::string> unpack(std::uint64_t packed, std::size_t width, std::size_t length) {
  std::string bytes;
  for (std::size_t i = 0; i < width; ++i) {
    const auto byte = static_cast<unsigned char>((packed >> (8U * (width - 1 - i))) & 0xffU);
    if (i < length) {
      bytes.push_back(static_cast<char>(byte));
    } else if (byte != 0) {
      return std::nullopt;
    }
  }
  return bytes;
}

}  // namespace

base::ByteView separator_of(base::ByteView low, base::ByteView high) {
  OSTRAKA_ASSERT(low < high, "a separator lies between two keys");
  const std::size_t shorter = std::min(low.size(), high.size());
  std::size_t common = 0;
  while (common < shorter && low[common] == high[common]) {
    ++common;
  }
  return high.substr(0, common + 1);
}

std::uint64_t encode_direct(const CursorFormat& format, base::ByteView separator) {
  const std::size_t width = format.direct_bytes_max;
  OSTRAKA_ASSERT(!separator.empty() && separator.size() <= width, "a short separator");
  return (std::uint64_t{separator.size()} << (8 * width)) | pack(separator, width);
}

std::uint64_t encode_anchored(const CursorFormat& format, std::uint32_t anchor,
                              base::ByteView tail) {
  const std::size_t width = format.tail_bytes_max;
  OSTRAKA_ASSERT(!tail.empty() && tail.size() <= width, "a short tail");
  OSTRAKA_ASSERT(anchor < format.anchor_numbers(), "a number of an anchor");
  const std::uint64_t upper = (std::uint64_t{tail.size() - 1} << format.anchor_bits) | anchor;
  return format.anchored_flag | (upper << (8 * width)) | pack(tail, width);
}

std::optional<DecodedCursor> decode_cursor(std::uint64_t cursor) {
  const CursorFormat& format = format_of(cursor);
  const bool is_anchored = (cursor & format.anchored_flag) != 0;
  const std::size_t width = is_anchored ? format.tail_bytes_max : format.direct_bytes_max;
  const std::uint64_t upper = (cursor & ~format.anchored_flag) >> (8 * width);
  // An unexpected high bit makes the length too large.
  const std::uint64_t length = is_anchored ? (upper >> format.anchor_bits) + 1 : upper;
  if (length > width || (length == 0 && cursor != 0)) {
    return std::nullopt;
  }
  std::optional<std::string> bytes = unpack(cursor, width, length);
  if (!bytes) {
    return std::nullopt;
  }
  DecodedCursor decoded{.anchor = {}, .tail = std::move(*bytes)};
  if (is_anchored) {
    decoded.anchor = static_cast<std::uint32_t>(upper % format.anchor_numbers());
  }
  return decoded;
}

// In a long cursor the flag is the highest bit of an anchor's number, and lies above the length of
// a direct cursor.
std::uint64_t obfuscate_cursor(std::uint64_t cursor) {
  const std::uint64_t flag = format_of(cursor).obfuscated_flag;
  return cursor == 0 || cursor == flag ? cursor : cursor ^ flag;
}

base::ByteView anchor_of(base::ByteView separator) {
  OSTRAKA_ASSERT(separator.size() > kFreshTailBytes, "a long separator");
  return separator.substr(0, separator.size() - kFreshTailBytes);
}

std::uint32_t anchor_number(const CursorFormat& format, base::ByteView anchor,
                            std::uint32_t probe) {
  return static_cast<std::uint32_t>((base::hash64(anchor) + probe) % format.anchor_numbers());
}

}  // namespace ostraka::gateway::resp
