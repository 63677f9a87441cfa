// SCAN cursors: numbers that encode a position in key order.
//
// A position is a separator: the shortest byte string that is greater than every key already
// returned and not greater than the next key (as in the inner pages of a prefix B-tree: Bayer and
// Unterauer, 1977). A short separator fits in the cursor. A longer separator is split into a
// prefix, called the anchor, and a tail. The cursor holds the tail and the number under which the
// anchor is stored in a replicated internal keyspace, so every node can resolve it. Many cursors
// share one anchor, so few pages cost a write. In both cases the position does not depend on the
// node, on other keys or on time. Cursor 0 is the beginning.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// How a position is packed into a number. From the lowest bit upwards:
//   direct:   the separator (first byte highest), 3 bits for its length
//   anchored: the tail (first byte highest), the anchor's number, 2 bits for the tail's length - 1
struct CursorFormat {
  std::size_t direct_bytes_max;
  std::size_t tail_bytes_max;
  unsigned anchor_bits;
  std::uint64_t anchored_flag;
  std::uint64_t obfuscated_flag;  // see obfuscate_cursor()

  [[nodiscard]] constexpr std::uint32_t anchor_numbers() const { return 1U << anchor_bits; }
};

// Below 2^53, because JavaScript and PHP clients keep a cursor in a double. From cluster version 4.
inline constexpr CursorFormat kShortCursors{.direct_bytes_max = 6,
                                            .tail_bytes_max = 3,
                                            .anchor_bits = 25,
                                            .anchored_flag = std::uint64_t{1} << 51U,
                                            .obfuscated_flag = std::uint64_t{1} << 52U};
// From 2^56 upwards, so the two formats cannot be confused. Older releases read only this format.
inline constexpr CursorFormat kLongCursors{.direct_bytes_max = 7,
                                           .tail_bytes_max = 4,
                                           .anchor_bits = 28,
                                           .anchored_flag = std::uint64_t{1} << 62U,
                                           .obfuscated_flag = std::uint64_t{1} << 59U};

// Requires low < high. The shortest prefix of `high` that is greater than `low`.
[[nodiscard]] base::ByteView separator_of(base::ByteView low, base::ByteView high);

struct DecodedCursor {
  std::optional<std::uint32_t> anchor;  // whose bytes come first
  std::string tail;                     // the whole separator when there is no anchor
};

// A separator of 1 to direct_bytes_max bytes.
[[nodiscard]] std::uint64_t encode_direct(const CursorFormat& format, base::ByteView separator);
// A tail of 1 to tail_bytes_max bytes after the anchor.
[[nodiscard]] std::uint64_t encode_anchored(const CursorFormat& format, std::uint32_t anchor,
                                            base::ByteView tail);
// Reads both formats. Returns nullopt for numbers that no node produces.
[[nodiscard]] std::optional<DecodedCursor> decode_cursor(std::uint64_t cursor);

// Its own inverse. A cursor that was obfuscated once is invalid or names an anchor that was never
// stored. Cursor 0 is unchanged.
[[nodiscard]] std::uint64_t obfuscate_cursor(std::uint64_t cursor);

// The anchor for a long separator: all but its last few bytes.
[[nodiscard]] base::ByteView anchor_of(base::ByteView separator);
// The candidate number for an anchor; `probe` counts the collisions so far.
[[nodiscard]] std::uint32_t anchor_number(const CursorFormat& format, base::ByteView anchor,
                                          std::uint32_t probe);

}  // namespace ostraka::gateway::resp
