// Each element of a large collection, and each chunk of a long string, is a row that repeats its
// key. Without a limit, a small command with a long key could exhaust the memory of every replica.
//
// The limit is part of the replicated semantics. Design: docs/design/0012. Threads: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

namespace ostraka::codec {

// The limit does not apply to a key of at most this length.
inline constexpr std::size_t kShortKeyBytes = 1024;
inline constexpr std::uint64_t kRepeatedKeyBytesMax = std::uint64_t{1} << 30;
// The bytes of a string that count as one row.
inline constexpr std::size_t kStringBytesPerRow = 4096;

inline constexpr std::string_view kTooManyRowsError =
    "ERR the value is too large for a key of this length; use a shorter key, or write it in parts";

// The rows that one command may create under a key of this length.
[[nodiscard]] constexpr std::uint64_t rows_max_for(std::size_t key_bytes) {
  return key_bytes <= kShortKeyBytes ? std::numeric_limits<std::uint64_t>::max()
                                     : kRepeatedKeyBytesMax / key_bytes;
}

}  // namespace ostraka::codec
