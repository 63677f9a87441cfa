// The short cursor of element_scan: the upper 32 bits of the hash at which the next page starts.
//
// Before cluster version 4 the cursor is the whole 64-bit hash. Clients that keep a cursor in a
// double round it, and then skip elements or never finish.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Flag of element_scan, since cluster version 4: the result has a short cursor, and a page never
// ends between two elements with the same short cursor.
inline constexpr std::uint32_t kElementShortCursor = 4096;
inline constexpr unsigned kShortCursorShift = 32;

// The hash at which a client's cursor continues. A long cursor stays valid, so that a scan survives
// the change of the cluster version.
[[nodiscard]] constexpr std::uint64_t hash_of_cursor(std::uint64_t cursor) {
  return (cursor >> kShortCursorShift) == 0 ? cursor << kShortCursorShift : cursor;
}

}  // namespace ostraka::codec
