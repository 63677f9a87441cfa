// SCAN's cursor: a number that names a position in the order of keys.
//
// A position is a separator: the shortest byte string that is greater than every key already given
// and not greater than the next one (as in the inner pages of a prefix B-tree: Bayer and
// Unterauer, 1977). A short separator is the cursor itself. A longer one is anchor + tail: the tail
// is in the cursor, and the anchor's bytes are stored under a number (in a keyspace of their own,
// through the log, so that every node can resolve it). Many cursors share one anchor, so hardly any
// page costs a write. Either way the position does not depend on the node, on other keys or on
// time. Cursor 0 is the beginning.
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
// From 2^56 upwards, so the two formats cannot be confused. The only one that older releases read.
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
// A tail of 1 to tail_bytes_max bytes behind the anchor.
[[nodiscard]] std::uint64_t encode_anchored(const CursorFormat& format, std::uint32_t anchor,
                                            base::ByteView tail);
// Reads both formats. Nothing for numbers that no node hands out.
[[nodiscard]] std::optional<DecodedCursor> decode_cursor(std::uint64_t cursor);

// There and back. What has been through it once is no cursor, or names an anchor that nobody has
// stored; 0 stays.
[[nodiscard]] std::uint64_t obfuscate_cursor(std::uint64_t cursor);

// The anchor that a long separator should get: its bytes but the last few.
[[nodiscard]] base::ByteView anchor_of(base::ByteView separator);
// The number an anchor is tried under first; `probe` counts collisions.
[[nodiscard]] std::uint32_t anchor_number(const CursorFormat& format, base::ByteView anchor,
                                          std::uint32_t probe);

}  // namespace ostraka::gateway::resp
