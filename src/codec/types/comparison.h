// The condition of set_if and remove_if.
//
// Format: docs/formats/command.md. Threads: constants only.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ostraka::codec {

// How the stored string is compared with `key2`; stored in `number`. An absent key differs from
// every string.
enum class Comparison : std::uint8_t {
  equal = 1,
  different = 2,
  digest_equal = 3,  // `key2` is a result of string_digest, in any letter case
  digest_different = 4,
};

inline constexpr std::size_t kDigestDigits = 16;

// Flag of set_if, besides kSetGet and kSetKeepTtl: expiry_ms is relative, as in set_for.
inline constexpr std::uint32_t kSetRelative = 32;

}  // namespace ostraka::codec
