#include "codec/cluster/position.h"

#include "base/hash.h"

#include <array>

namespace ostraka::codec {
namespace {

// Entry [n][byte] is the CRC of that byte followed by n zero bytes.
constexpr auto kCrcTables = [] {
  constexpr unsigned kPolynomial = 0x1021;
  std::array<std::array<std::uint16_t, 256>, 4> tables{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    unsigned crc = byte << 8;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) {
        crc = (crc & 0x8000U) != 0 ? (crc << 1) ^ kPolynomial : crc << 1;
      }
      table[byte] = static_cast<std::uint16_t>(crc);
    }
  }
  return tables;
}();

// Takes four bytes at a time ("slicing-by-4").
std::uint16_t crc16(base::ByteView bytes) {
  const auto part = [&bytes](std::size_t i, unsigned carried, std::size_t zeros) -> unsigned {
    return kCrcTables[zeros][(static_cast<unsigned char>(bytes[i]) ^ carried) & 0xffU];
  };
  unsigned crc = 0;
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    crc = part(0, crc >> 8, 3) ^ part(1, crc, 2) ^ part(2, 0, 1) ^ part(3, 0, 0);
  }
  for (; !bytes.empty(); bytes.remove_prefix(1)) {
    crc = ((crc << 8) & 0xffffU) ^ part(0, crc >> 8, 0);
  }
  return static_cast<std::uint16_t>(crc);
}

// The "{tag}" at the start of a range-partitioned key; empty if there is none.
base::ByteView leading_tag(base::ByteView key) {
  const std::size_t end = key.find('}');
  const bool has_tag = key.starts_with('{') && end != base::ByteView::npos && end > 1;
  return has_tag ? key.substr(0, end + 1) : base::ByteView();
}

}  // namespace

base::ByteView hash_tag_of(base::ByteView key) {
  const std::size_t open = key.find('{');
  if (open == base::ByteView::npos) {
    return key;
  }
  const std::size_t close = key.find('}', open + 1);
  return close == base::ByteView::npos || close == open + 1
             ? key
             : key.substr(open + 1, close - open - 1);
}

std::uint16_t slot_of(base::ByteView key) {
  return static_cast<std::uint16_t>(crc16(hash_tag_of(key)) % kSlots);
}

std::string slot_begin(std::uint32_t slot) {
  return slot >= kSlots
             ? std::string()
             : std::string{static_cast<char>(slot >> 8), static_cast<char>(slot & 0xffU)};
}

void append_position(std::string& out, model::Partition partition, base::ByteView key) {
  if (partition == model::Partition::slots) {
    const std::uint16_t slot = slot_of(key);
    out.push_back(static_cast<char>(slot >> 8));
    out.push_back(static_cast<char>(slot & 0xffU));
  } else if (partition == model::Partition::ring) [[unlikely]] {
    const std::uint64_t hash = base::hash64(key);
    for (std::size_t i = 1; i <= kRingHashBytes; ++i) {
      out.push_back(static_cast<char>(hash >> (64 - 8 * i)));
    }
  }
  out.append(key);
}

base::ByteView split_point_before(model::Partition partition, base::ByteView position) {
  if (partition == model::Partition::slots) {
    return position.substr(0, kSlotBytes);
  }
  const base::ByteView tag = leading_tag(position);
  return tag.empty() ? position : tag;
}

bool are_colocated(model::Partition partition, base::ByteView a, base::ByteView b) {
  switch (partition) {
    case model::Partition::unsharded:
      return true;
    case model::Partition::slots:
      return slot_of(a) == slot_of(b);
    case model::Partition::range:
      return a == b || (!leading_tag(a).empty() && leading_tag(a) == leading_tag(b));
    case model::Partition::ring:
      return a == b;
  }
  return false;
}

}  // namespace ostraka::codec
