#include "codec/rdb/encoding.h"

#include <array>
#include <limits>
#include <utility>

namespace ostraka::rdb {
namespace {

constexpr std::size_t kFooterBytes = 10;
constexpr std::size_t kChecksumBytes = 8;
// The first byte of a length selects a 6-, 14-, 32- or 64-bit encoding.
constexpr unsigned kLength14 = 0x40;
constexpr unsigned kLength32 = 0x80;
constexpr unsigned kLength64 = 0x81;
// The first bytes of the special string encodings.
constexpr unsigned kInteger8 = 0xc0;
constexpr unsigned kInteger16 = 0xc1;
constexpr unsigned kInteger32 = 0xc2;
constexpr unsigned kCompressed = 0xc3;

// [n][b]: the CRC-64 of the byte b followed by n zero bytes, for slicing-by-8.
constexpr auto kCrcTables = [] {
  constexpr std::uint64_t kPolynomial = 0x95ac9329ac4bc9b5;
  std::array<std::array<std::uint64_t, 256>, 8> tables{};
  for (std::uint64_t byte = 0; byte < 256; ++byte) {
    std::uint64_t value = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) {
        value = (value >> 1U) ^ ((value & 1U) != 0 ? kPolynomial : 0);
      }
      table[byte] = value;
    }
  }
  return tables;
}();

// LibLZF's format: a control byte n below 32 is followed by n + 1 literal bytes; other control
// bytes start a back reference with a length and a distance.
std::optional<std::string> decompress(base::ByteView bytes, std::size_t size) {
  base::Reader in(bytes);
  std::string out;
  while (in.ok() && in.remaining() > 0 && out.size() <= size) {
    const unsigned control = in.u8();
    if (control < 32) {
      out.append(in.raw(control + 1));
      continue;
    }
    std::size_t length = control >> 5U;
    length += length == 7 ? in.u8() : 0;
    const std::size_t back = ((control & 0x1fU) << 8U) + in.u8() + 1;
    if (back > out.size()) {
      return std::nullopt;
    }
    // The source may include the bytes that it produces.
    const std::size_t source = out.size() - back;
    for (const std::size_t end = out.size() + length + 2; out.size() < end;) {
      out.append(out, source, end - out.size());
    }
  }
  return in.ok() && out.size() == size ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

std::uint64_t checksum(base::ByteView bytes, std::uint64_t before) {
  std::uint64_t crc = before;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const std::uint64_t word = std::exchange(crc, 0) ^ base::Reader(bytes).u64();
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) {
      crc ^= kCrcTables[7 - i][(word >> (8 * i)) & 0xffU];
    }
  }
  for (const char c : bytes) {
    crc = kCrcTables[0][(crc ^ static_cast<unsigned char>(c)) & 0xffU] ^ (crc >> 8U);
  }
  return crc;
}

void append_length(std::uint64_t length, std::string& bytes) {
  base::Writer out(bytes);
  if (length < kLength14) {
    out.u8(static_cast<std::uint8_t>(length));
  } else if (length <= std::numeric_limits<std::uint32_t>::max()) {
    out.u8(kLength32);
    out.u32(__builtin_bswap32(static_cast<std::uint32_t>(length)));
  } else {
    out.u8(kLength64);
    out.u64(__builtin_bswap64(length));
  }
}

void append_string(base::ByteView text, std::string& out) {
  append_length(text.size(), out);
  out.append(text);
}

void append_footer(std::string& payload, std::uint16_t version) {
  base::Writer out(payload);
  out.u16(version);
  out.u64(checksum(payload));
}

std::optional<base::ByteView> read_footer(base::ByteView payload) {
  if (payload.size() < kFooterBytes) {
    return std::nullopt;
  }
  base::Reader footer(payload.substr(payload.size() - kFooterBytes));
  const std::uint16_t version = footer.u16();
  const bool is_known = version <= kVersionNewest || version == kVersionOfValkey;
  if (!is_known || footer.u64() != checksum(payload.substr(0, payload.size() - kChecksumBytes))) {
    return std::nullopt;
  }
  return payload.substr(0, payload.size() - kFooterBytes);
}

Dialect dialect_of(base::ByteView payload) {
  if (payload.size() < kFooterBytes) {
    return Dialect::redis;
  }
  base::Reader footer(payload.substr(payload.size() - kFooterBytes));
  return footer.u16() >= kVersionOfValkey ? Dialect::valkey : Dialect::redis;
}

std::uint64_t read_length(base::Reader& in) {
  const unsigned first = in.u8();
  if (first < kLength14) {
    return first;
  }
  if (first < kLength32) {
    return (first & 0x3fU) << 8U | in.u8();
  }
  if (first == kLength32) {
    return __builtin_bswap32(in.u32());
  }
  if (first == kLength64) {
    return __builtin_bswap64(in.u64());
  }
  in.mark_bad();
  return 0;
}

std::optional<std::string> read_string(base::Reader& in, std::size_t bytes_max) {
  const unsigned form = in.rest().empty() ? 0 : static_cast<unsigned char>(in.rest().front());
  std::string text;
  if (form == kCompressed) {
    in.u8();
    const std::uint64_t compressed = read_length(in);
    const std::uint64_t size = read_length(in);
    return size > bytes_max ? std::nullopt : decompress(in.raw(compressed), size);
  }
  if (form >= kInteger8 && form <= kInteger32) {
    in.u8();
    const int number = form == kInteger8    ? static_cast<std::int8_t>(in.u8())
                       : form == kInteger16 ? static_cast<std::int16_t>(in.u16())
                                            : static_cast<std::int32_t>(in.u32());
    text = std::to_string(number);
  } else {
    text = in.raw(read_length(in));
  }
  return in.ok() && text.size() <= bytes_max ? std::optional(std::move(text)) : std::nullopt;
}

}  // namespace ostraka::rdb
