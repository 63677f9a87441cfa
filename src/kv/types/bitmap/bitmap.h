// Bits of byte strings: bit 0 is the highest one of the first byte.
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

// Behind the end of the string there are zeros.
[[nodiscard]] bool bit_at(base::ByteView bytes, std::uint64_t offset);
// Requires that the string has the bit.
void write_bit(std::string& bytes, std::uint64_t offset, bool one);

[[nodiscard]] std::uint64_t count_ones(base::ByteView bytes, BitRange range);
// The first bit of the range that is `one`.
[[nodiscard]] std::optional<std::uint64_t> find_bit(base::ByteView bytes, BitRange range, bool one);

// The number that a field holds.
[[nodiscard]] std::int64_t read_field(base::ByteView bytes, const codec::BitField& field);
// Requires that the string has all of its bits.
void write_field(std::string& bytes, const codec::BitField& field, std::int64_t number);
// What a field becomes that holds `number`; nothing: it would overflow, and stays as it is.
[[nodiscard]] std::optional<std::int64_t> number_after(const codec::BitField& field,
                                                       std::int64_t number);

}  // namespace ostraka::kv
