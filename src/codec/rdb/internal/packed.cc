#include "codec/rdb/internal/packed.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace ostraka::rdb {
namespace {

constexpr std::uint8_t kEnd = 0xff;

bool has_more(const base::Reader& in) {
  return !in.rest().empty() && static_cast<std::uint8_t>(in.rest().front()) != kEnd;
}

std::string number_of_24_bits(base::Reader& in) {
  const std::uint32_t low = in.u16();
  const std::uint32_t bits = low | static_cast<std::uint32_t>(in.u8()) << 16U;
  return std::to_string(static_cast<std::int32_t>(bits << 8U) >> 8);
}

// The leading bits give the item's type (string or integer) and length.
std::string listpack_item(base::Reader& in) {
  const unsigned first = in.u8();
  if (first < 0x80) {
    return std::to_string(first);
  }
  if (first < 0xc0) {
    return std::string(in.raw(first & 0x3fU));
  }
  if (first < 0xe0) {
    constexpr int kHalf = 1 << 12;
    const int number = static_cast<int>((first & 0x1fU) << 8U | in.u8());
    return std::to_string(number < kHalf ? number : number - 2 * kHalf);
  }
  if (first < 0xf0) {
    const std::size_t size = (first & 0x0fU) << 8U | in.u8();
    return std::string(in.raw(size));
  }
  switch (first) {
    case 0xf0:
      return std::string(in.raw(in.u32()));
    case 0xf1:
      return std::to_string(static_cast<std::int16_t>(in.u16()));
    case 0xf2:
      return number_of_24_bits(in);
    case 0xf3:
      return std::to_string(static_cast<std::int32_t>(in.u32()));
    case 0xf4:
      return std::to_string(in.i64());
    default:
      in.mark_bad();
      return {};
  }
}

std::string ziplist_item(base::Reader& in) {
  const unsigned first = in.u8();
  if (first < 0x40) {
    return std::string(in.raw(first));
  }
  if (first < 0x80) {
    const std::size_t size = (first & 0x3fU) << 8U | in.u8();
    return std::string(in.raw(size));
  }
  switch (first) {
    case 0x80:
      return std::string(in.raw(__builtin_bswap32(in.u32())));
    case 0xc0:
      return std::to_string(static_cast<std::int16_t>(in.u16()));
    case 0xd0:
      return std::to_string(static_cast<std::int32_t>(in.u32()));
    case 0xe0:
      return std::to_string(in.i64());
    case 0xf0:
      return number_of_24_bits(in);
    case 0xfe:
      return std::to_string(static_cast<std::int8_t>(in.u8()));
    default:
      if (first < 0xf1 || first > 0xfd) {
        in.mark_bad();
        return {};
      }
      return std::to_string((first & 0x0fU) - 1);
  }
}

// Whether the two encodings of BackLength differ for an item of this size.
bool is_at_boundary(std::size_t size) {
  return size == (1U << 14U) - 1 || size == (1U << 21U) - 1 || size == (1U << 28U) - 1;
}

// Seven bits in each byte, the most significant first. All bytes but the first have the top bit.
std::string back_length_of(std::size_t size, BackLength encoding) {
  std::size_t bytes = (static_cast<std::size_t>(std::bit_width(size)) + 6) / 7;
  bytes += encoding == BackLength::padded && is_at_boundary(size) ? 1 : 0;
  std::string out;
  while (bytes-- > 0) {
    out.push_back(static_cast<char>((size >> (7 * bytes) & 0x7fU) | (out.empty() ? 0 : 0x80U)));
  }
  return out;
}

// The padded encoding begins with a zero byte and the minimal one never does. The bytes are
// compared because a wrong guess of their number would corrupt the next item.
void skip_back_length(base::Reader& in, std::size_t size) {
  const std::string expected =
      back_length_of(size, in.rest().starts_with('\0') ? BackLength::padded : BackLength::minimal);
  if (in.raw(expected.size()) != expected) {
    in.mark_bad();
  }
}

std::size_t zipmap_length(base::Reader& in) {
  constexpr std::uint8_t kLong = 0xfe;
  const std::uint8_t first = in.u8();
  if (first == kEnd) {
    in.mark_bad();
  }
  return first == kLong ? in.u32() : first;
}

}  // namespace

bool read_listpack(base::ByteView pack, const OnPackedItem& on_item) {
  base::Reader in(pack);
  in.u32();  // total size
  in.u16();  // item count
  while (has_more(in)) {
    const std::size_t before = in.remaining();
    std::string item = listpack_item(in);
    skip_back_length(in, before - in.remaining());
    if (!in.ok()) {
      return false;
    }
    on_item(std::move(item));
  }
  in.u8();
  return in.finished();
}

bool read_ziplist(base::ByteView pack, const OnPackedItem& on_item) {
  constexpr std::uint8_t kLongSize = 0xfe;
  base::Reader in(pack);
  in.u32();  // total size
  in.u32();  // offset of the last item
  in.u16();  // item count
  while (has_more(in)) {
    if (in.u8() == kLongSize) {  // size of the previous item
      in.u32();
    }
    std::string item = ziplist_item(in);
    if (!in.ok()) {
      return false;
    }
    on_item(std::move(item));
  }
  in.u8();
  return in.finished();
}

bool read_zipmap(base::ByteView pack, const OnPackedItem& on_item) {
  base::Reader in(pack);
  in.u8();  // the number of fields
  while (has_more(in)) {
    std::string field(in.raw(zipmap_length(in)));
    const std::size_t size = zipmap_length(in);
    const std::size_t unused = in.u8();
    std::string value(in.raw(size));
    in.raw(unused);
    if (!in.ok()) {
      return false;
    }
    on_item(std::move(field));
    on_item(std::move(value));
  }
  in.u8();
  return in.finished();
}

std::optional<std::string> recode_listpack(base::ByteView pack, BackLength wanted) {
  base::Reader in(pack);
  in.u32();  // its size, which may change
  std::string body(in.raw(sizeof(std::uint16_t)));
  bool differs = false;
  while (in.ok() && has_more(in)) {
    const base::ByteView rest = in.rest();
    listpack_item(in);
    const std::size_t size = rest.size() - in.remaining();
    skip_back_length(in, size);
    body += rest.substr(0, size);
    body += back_length_of(size, wanted);
    differs = differs || is_at_boundary(size);
  }
  body += in.raw(1);
  if (!differs || !in.finished()) {
    return std::nullopt;
  }
  std::string out;
  base::Writer(out).u32(static_cast<std::uint32_t>(sizeof(std::uint32_t) + body.size()));
  return out + body;
}

void ListpackWriter::add(std::int64_t number) {
  const std::size_t begin = items_.size();
  base::Writer out(items_);
  if (number >= 0 && number < 128) {
    out.u8(static_cast<std::uint8_t>(number));
  } else if (number >= std::numeric_limits<std::int16_t>::min() &&
             number <= std::numeric_limits<std::int16_t>::max()) {
    out.u8(0xf1);
    out.u16(static_cast<std::uint16_t>(number));
  } else if (number >= std::numeric_limits<std::int32_t>::min() &&
             number <= std::numeric_limits<std::int32_t>::max()) {
    out.u8(0xf3);
    out.u32(static_cast<std::uint32_t>(number));
  } else {
    out.u8(0xf4);
    out.i64(number);
  }
  end_item(begin);
}

void ListpackWriter::add(base::ByteView text) {
  const std::size_t begin = items_.size();
  base::Writer out(items_);
  if (text.size() < 64) {
    out.u8(static_cast<std::uint8_t>(0x80U | text.size()));
  } else if (text.size() < 4096) {
    out.u8(static_cast<std::uint8_t>(0xe0U | text.size() >> 8U));
    out.u8(static_cast<std::uint8_t>(text.size() & 0xffU));
  } else {
    out.u8(0xf0);
    out.u32(static_cast<std::uint32_t>(text.size()));
  }
  out.raw(text);
  end_item(begin);
}

void ListpackWriter::end_item(std::size_t begin) {
  items_ += back_length_of(items_.size() - begin, BackLength::padded);
  ++count_;
}

std::string ListpackWriter::finish() const {
  constexpr std::uint32_t kCountMax = 0xffff;  // means "this many or more"; readers must count
  std::string pack;
  base::Writer out(pack);
  out.u32(static_cast<std::uint32_t>(items_.size() + 7));
  out.u16(static_cast<std::uint16_t>(std::min(count_, kCountMax)));
  out.raw(items_);
  out.u8(kEnd);
  return pack;
}

}  // namespace ostraka::rdb
