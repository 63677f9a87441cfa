// What operations on the bits of strings are told: flags, and the fields that BITFIELD reads and
// writes.
//
// Bit 0 is the highest one of the first byte. Formats: docs/formats/command.md. Threads: pure
// functions.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {

// Those that the longest string has, 512 MiB.
inline constexpr std::uint64_t kBitsMax = std::uint64_t{1} << 32;

// Flags of set_bit, count_bits and find_bit.
inline constexpr std::uint32_t kBitOne = 1;       // set it, look for one; else zero
inline constexpr std::uint32_t kBitsByBit = 2;    // the range is of bits, not of bytes
inline constexpr std::uint32_t kBitsOpenEnd = 4;  // find_bit: zeros follow behind the range
// Flags of combine_bits; none: and.
inline constexpr std::uint32_t kBitsOr = 1;
inline constexpr std::uint32_t kBitsXor = 2;
inline constexpr std::uint32_t kBitsNot = 4;  // of one key

struct BitField {
  enum class Change : std::uint8_t { none = 0, set = 1, increment = 2 };
  enum class Overflow : std::uint8_t { wrap = 0, saturate = 1, fail = 2 };

  Change change = Change::none;
  Overflow overflow = Overflow::wrap;
  bool is_signed = false;
  std::uint8_t width = 1;    // up to 64; without a sign up to 63
  std::uint64_t offset = 0;  // of its highest bit; below kBitsMax
  std::int64_t value = 0;    // to be set or added

  friend bool operator==(const BitField&, const BitField&) = default;
};

void append_field(std::string& list, const BitField& field);

// A list as append_field() makes it.
class BitFieldReader {
 public:
  explicit BitFieldReader(base::ByteView list) : in_(list) {}
  // False at the end, and where the bytes are no field: then is_good() is false.
  [[nodiscard]] bool next(BitField& field);
  [[nodiscard]] bool is_good() const { return in_.ok(); }

 private:
  base::Reader in_;
};

}  // namespace ostraka::codec
