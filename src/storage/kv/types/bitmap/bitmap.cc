#include "storage/kv/types/bitmap/bitmap.h"

#include "base/assert.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstring>

namespace ostraka::kv {
namespace {

constexpr std::uint64_t kByteBits = 8;
constexpr unsigned kAllOfByte = 0xff;

unsigned byte_at(base::ByteView bytes, std::uint64_t at) {
  return static_cast<unsigned char>(bytes[at]);
}

std::uint64_t word_at(base::ByteView bytes, std::uint64_t at) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes.data() + at, sizeof word);
  return word;
}

std::uint64_t ones_in(unsigned byte) { return static_cast<std::uint64_t>(std::popcount(byte)); }

// Interprets the lowest `width` bits as a signed or unsigned number.
std::int64_t number_of(const codec::BitField& field, std::uint64_t bits) {
  OSTRAKA_ASSERT(field.width >= 1 && field.width <= 64, "the decoder checks the width");
  const unsigned unused = 64U - field.width;
  if (field.is_signed) {
    return static_cast<std::int64_t>(bits << unused) >> unused;
  }
  return static_cast<std::int64_t>(bits << unused >> unused);
}

template <typename Join>
void join_bytes(std::string& bytes, base::ByteView other, const Join& with) {
  bytes.resize(std::max(bytes.size(), other.size()), '\0');
  std::size_t i = 0;
  for (; i < other.size(); ++i) {
    bytes[i] = static_cast<char>(
        with(static_cast<unsigned char>(bytes[i]), static_cast<unsigned char>(other[i])));
  }
  for (; i < bytes.size(); ++i) {
    bytes[i] = static_cast<char>(with(static_cast<unsigned char>(bytes[i]), 0U));
  }
}

}  // namespace

bool bit_at(base::ByteView bytes, std::uint64_t offset) {
  const std::uint64_t at = offset / kByteBits;
  return at < bytes.size() && (byte_at(bytes, at) >> (7 - offset % kByteBits) & 1U) != 0;
}

void write_bit(std::string& bytes, std::uint64_t offset, bool one) {
  const std::uint64_t at = offset / kByteBits;
  const unsigned mask = 0x80U >> offset % kByteBits;
  const unsigned byte = byte_at(bytes, at);
  bytes[at] = static_cast<char>(one ? byte | mask : byte & ~mask);
}

void join_bits(std::uint32_t flags, std::string& bytes, base::ByteView other) {
  if ((flags & codec::kBitsOr) != 0) {
    join_bytes(bytes, other, [](unsigned a, unsigned b) { return a | b; });
  } else if ((flags & codec::kBitsXor) != 0) {
    join_bytes(bytes, other, [](unsigned a, unsigned b) { return a ^ b; });
  } else {
    join_bytes(bytes, other, [](unsigned a, unsigned b) { return a & b; });
  }
}

void invert_bits(std::string& bytes) {
  std::ranges::transform(bytes, bytes.begin(), [](char byte) { return static_cast<char>(~byte); });
}

std::uint64_t count_ones(base::ByteView bytes, BitRange range) {
  if (range.is_empty()) {
    return 0;
  }
  std::uint64_t at = range.first / kByteBits;
  const std::uint64_t last = (range.end - 1) / kByteBits;
  const unsigned head = kAllOfByte >> range.first % kByteBits;
  const unsigned tail = kAllOfByte << (7 - (range.end - 1) % kByteBits);
  if (at == last) {
    return ones_in(byte_at(bytes, at) & head & tail);
  }
  std::uint64_t count = ones_in(byte_at(bytes, at) & head) + ones_in(byte_at(bytes, last) & tail);
  ++at;
  for (; at + sizeof(std::uint64_t) <= last; at += sizeof(std::uint64_t)) {
    count += static_cast<std::uint64_t>(std::popcount(word_at(bytes, at)));
  }
  for (; at < last; ++at) {
    count += ones_in(byte_at(bytes, at));
  }
  return count;
}

std::optional<std::uint64_t> find_bit(base::ByteView bytes, BitRange range, bool one) {
  // Searching for a zero is searching for a one in the complement.
  const unsigned flip = one ? 0 : kAllOfByte;
  const std::uint64_t nothing = one ? 0 : ~std::uint64_t{0};
  unsigned mask = kAllOfByte >> range.first % kByteBits;
  for (std::uint64_t at = range.first / kByteBits; at * kByteBits < range.end; ++at) {
    const auto found = static_cast<std::uint8_t>((byte_at(bytes, at) ^ flip) & mask);
    if (found != 0) {
      const std::uint64_t bit =
          at * kByteBits + static_cast<std::uint64_t>(std::countl_zero(found));
      return bit < range.end ? std::optional(bit) : std::nullopt;
    }
    mask = kAllOfByte;
    while (at + 1 + sizeof(std::uint64_t) <= bytes.size() && word_at(bytes, at + 1) == nothing) {
      at += sizeof(std::uint64_t);
    }
  }
  return std::nullopt;
}

std::int64_t read_field(base::ByteView bytes, const codec::BitField& field) {
  std::uint64_t bits = 0;
  for (std::uint64_t i = 0; i < field.width; ++i) {
    bits = bits << 1U | (bit_at(bytes, field.offset + i) ? 1U : 0U);
  }
  return number_of(field, bits);
}

void write_field(std::string& bytes, const codec::BitField& field, std::int64_t number) {
  auto bits = static_cast<std::uint64_t>(number);
  for (std::uint64_t i = field.width; i-- > 0; bits >>= 1U) {
    write_bit(bytes, field.offset + i, (bits & 1U) != 0);
  }
}

std::optional<std::int64_t> number_after(const codec::BitField& field, std::int64_t number) {
  const bool adds = field.change == codec::BitField::Change::increment;
  const unsigned magnitude = field.width - (field.is_signed ? 1U : 0U);  // bits: 63 at most
  const auto highest = static_cast<std::int64_t>((std::uint64_t{1} << magnitude) - 1);
  const std::int64_t lowest = field.is_signed ? -highest - 1 : 0;
  std::int64_t wanted = field.value;
  const bool exceeds = adds && __builtin_add_overflow(number, field.value, &wanted);
  // A negative number stored in an unsigned field counts as above the maximum.
  const bool is_huge = !adds && !field.is_signed && wanted < 0;
  const bool is_above = exceeds ? field.value > 0 : is_huge || wanted > highest;
  const bool is_below = exceeds ? field.value < 0 : wanted < lowest;
  if (!is_above && !is_below) {
    return wanted;
  }
  switch (field.overflow) {
    case codec::BitField::Overflow::wrap:
      return number_of(field, static_cast<std::uint64_t>(wanted));
    case codec::BitField::Overflow::saturate:
      return is_above ? highest : lowest;
    case codec::BitField::Overflow::fail:
      break;
  }
  return std::nullopt;
}

}  // namespace ostraka::kv
