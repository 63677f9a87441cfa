// An order-preserving byte encoding of sorted set scores.
//
// It is the big-endian IEEE 754 representation with the sign bit flipped, or with all bits flipped
// for a negative number. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

namespace ostraka::codec {

static_assert(std::numeric_limits<double>::is_iec559 && sizeof(double) == sizeof(std::uint64_t));

inline constexpr std::size_t kScoreBytes = 8;

namespace internal {

inline constexpr std::uint64_t kSign = std::uint64_t{1} << 63U;

inline std::string score_bytes(std::uint64_t rank) {
  std::string bytes(kScoreBytes, '\0');
  for (std::size_t i = kScoreBytes; i-- > 0; rank >>= 8U) {
    bytes[i] = static_cast<char>(rank & 0xffU);
  }
  return bytes;
}

inline std::uint64_t score_rank(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score);
  return (bits & internal::kSign) != 0 ? ~bits : bits | kSign;
}

}  // namespace internal

[[nodiscard]] inline std::string encode_score(double score) {
  return internal::score_bytes(internal::score_rank(score));
}

// Requires kScoreBytes bytes.
[[nodiscard]] inline double decode_score(base::ByteView bytes) {
  std::uint64_t rank = 0;
  for (std::size_t i = 0; i < kScoreBytes; ++i) {
    rank = rank << 8U | static_cast<unsigned char>(bytes[i]);
  }
  return std::bit_cast<double>((rank & internal::kSign) != 0 ? rank ^ internal::kSign : ~rank);
}

// The bound at which members with this score start in a sorted set or, with `behind`, end. In
// bounds and in stored scores, -0 equals 0.
[[nodiscard]] inline std::string score_bound(double score, bool behind = false) {
  return internal::score_bytes(internal::score_rank(score == 0 ? 0.0 : score) + (behind ? 1 : 0));
}

}  // namespace ostraka::codec
