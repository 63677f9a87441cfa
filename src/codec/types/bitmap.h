// The arguments of bitmap operations: flags, and the fields that BITFIELD reads and writes.
//
// Bit 0 is the most significant bit of the first byte. Format: docs/formats/command.md. Threads:
// pure functions.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {

// The number of bits in the longest string, 512 MiB.
inline constexpr std::uint64_t kBitsMax = std::uint64_t{1} << 32;

// Flags of set_bit, count_bits and find_bit.
inline constexpr std::uint32_t kBitOne = 1;       // set or find a one instead of a zero
inline constexpr std::uint32_t kBitsByBit = 2;    // the range is in bits, not bytes
inline constexpr std::uint32_t kBitsOpenEnd = 4;  // find_bit: zeros follow after the range
// Flags of combine_bits. The default is AND.
inline constexpr std::uint32_t kBitsOr = 1;
inline constexpr std::uint32_t kBitsXor = 2;
inline constexpr std::uint32_t kBitsNot = 4;  // takes one key
// From model::kClusterVersionNewerCommands. The first three relate the first key to the union of
// the other keys.
inline constexpr std::uint32_t kBitsDiff = 8;    // only in the first
inline constexpr std::uint32_t kBitsDiff1 = 16;  // only in the others
inline constexpr std::uint32_t kBitsAndOr = 32;  // in both
inline constexpr std::uint32_t kBitsOne = 64;    // in exactly one key

struct BitField {
  enum class Change : std::uint8_t { none = 0, set = 1, increment = 2 };
  enum class Overflow : std::uint8_t { wrap = 0, saturate = 1, fail = 2 };

  Change change = Change::none;
  Overflow overflow = Overflow::wrap;
  bool is_signed = false;
  std::uint8_t width = 1;    // up to 64 if signed, otherwise up to 63
  std::uint64_t offset = 0;  // of its most significant bit; below kBitsMax
  std::int64_t value = 0;    // to be set or added

  friend bool operator==(const BitField&, const BitField&) = default;
};

void append_field(std::string& list, const BitField& field);

// Reads a list written by append_field().
class BitFieldReader {
 public:
  explicit BitFieldReader(base::ByteView list) : in_(list) {}
  // Returns false at the end. Also for a malformed field, and is_good() is then false.
  [[nodiscard]] bool next(BitField& field);
  [[nodiscard]] bool is_good() const { return in_.ok(); }

 private:
  base::Reader in_;
};

}  // namespace ostraka::codec
