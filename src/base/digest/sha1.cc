#include "base/digest/sha1.h"

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

namespace ostraka::base {
namespace {

constexpr std::size_t kBlockBytes = 64;
using State = std::array<std::uint32_t, 5>;

// FIPS 180-4, section 6.1.2, with the standard's variable names.
void compress(State& state, const char* block) {
  std::array<std::uint32_t, 80> w;
  std::memcpy(w.data(), block, kBlockBytes);
  for (std::size_t t = 0; t < 16; ++t) {
    w[t] = __builtin_bswap32(w[t]);
  }
  for (std::size_t t = 16; t < 80; ++t) {
    w[t] = std::rotl(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
  }
  auto [a, b, c, d, e] = state;
  for (std::size_t t = 0; t < 80; ++t) {
    std::uint32_t mixed = 0;
    if (t < 20) {
      mixed = ((b & c) | (~b & d)) + 0x5a827999;
    } else if (t < 40) {
      mixed = (b ^ c ^ d) + 0x6ed9eba1;
    } else if (t < 60) {
      mixed = ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc;
    } else {
      mixed = (b ^ c ^ d) + 0xca62c1d6;
    }
    const std::uint32_t next = std::rotl(a, 5) + mixed + e + w[t];
    e = d;
    d = c;
    c = std::rotl(b, 30);
    b = a;
    a = next;
  }
  const State added = {a, b, c, d, e};
  for (std::size_t i = 0; i < state.size(); ++i) {
    state[i] += added[i];
  }
}

}  // namespace

std::string sha1_hex(ByteView bytes) {
  State state = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
  const std::uint64_t bits = std::uint64_t{bytes.size()} * 8;
  while (bytes.size() >= kBlockBytes) {
    compress(state, bytes.data());
    bytes.remove_prefix(kBlockBytes);
  }
  std::array<char, 2 * kBlockBytes> tail = {};
  bytes.copy(tail.data(), bytes.size());
  tail[bytes.size()] = '\x80';
  const std::size_t end = bytes.size() + 9 <= kBlockBytes ? kBlockBytes : 2 * kBlockBytes;
  const std::uint64_t big_endian = __builtin_bswap64(bits);
  std::memcpy(tail.data() + end - sizeof(big_endian), &big_endian, sizeof(big_endian));
  for (std::size_t at = 0; at < end; at += kBlockBytes) {
    compress(state, tail.data() + at);
  }
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  text.reserve(40);
  for (const std::uint32_t word : state) {
    for (int shift = 28; shift >= 0; shift -= 4) {
      text += kDigits[(word >> shift) & 15U];
    }
  }
  return text;
}

}  // namespace ostraka::base
