// Bit operations on byte strings. Bit 0 is the most significant bit of the first byte.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/bitmap.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

// [first, end), inside the string.
struct BitRange {
  std::uint64_t first = 0;
  std::uint64_t end = 0;

  [[nodiscard]] bool is_empty() const { return first >= end; }
};

// Bits past the end of the string are zero.
[[nodiscard]] bool bit_at(base::ByteView bytes, std::uint64_t offset);
// Requires that the string has the bit.
void write_bit(std::string& bytes, std::uint64_t offset, bool one);

// Combines `bytes` with `other` by kBitsOr or kBitsXor in `flags`, otherwise by AND. The shorter
// string is padded with zeros.
void join_bits(std::uint32_t flags, std::string& bytes, base::ByteView other);
void invert_bits(std::string& bytes);

[[nodiscard]] std::uint64_t count_ones(base::ByteView bytes, BitRange range);
// The first bit in the range that equals `one`.
[[nodiscard]] std::optional<std::uint64_t> find_bit(base::ByteView bytes, BitRange range, bool one);

// The number that a field holds.
[[nodiscard]] std::int64_t read_field(base::ByteView bytes, const codec::BitField& field);
// Requires that the string has all of its bits.
void write_field(std::string& bytes, const codec::BitField& field, std::int64_t number);
// The new value of a field that holds `number`; none if it would overflow and must stay unchanged.
[[nodiscard]] std::optional<std::int64_t> number_after(const codec::BitField& field,
                                                       std::int64_t number);

}  // namespace ostraka::kv
