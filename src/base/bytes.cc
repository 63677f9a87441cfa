#include "base/bytes.h"

#include "base/assert.h"

namespace ostraka::base {
namespace {

// Requires count <= bytes.size(). With library assertions, remove_prefix() is a function call.
ByteView after(ByteView bytes, std::size_t count) {
  return {bytes.data() + count, bytes.size() - count};
}

}  // namespace

Buffer Buffer::take(std::string bytes) {
  Buffer buffer;
  if (bytes.empty()) {
    return buffer;
  }
  buffer.block_ = std::make_shared<const std::string>(std::move(bytes));
  buffer.view_ = *buffer.block_;
  return buffer;
}

Buffer Buffer::slice(std::size_t offset, std::size_t length) const {
  OSTRAKA_ASSERT(offset <= view_.size() && length <= view_.size() - offset, "slice outside buffer");
  Buffer part;
  if (length == 0) {
    return part;
  }
  part.block_ = block_;
  part.view_ = view_.substr(offset, length);
  return part;
}

void Writer::varint(std::uint64_t v) {
  while (v >= 0x80) {
    u8(static_cast<std::uint8_t>(v | 0x80));
    v >>= 7;
  }
  u8(static_cast<std::uint8_t>(v));
}

std::uint64_t Reader::varint() {
  if (!in_.empty() && (in_.front() & 0x80) == 0) [[likely]] {
    return u8();
  }
  constexpr std::size_t kBytesMax = 10;  // the last byte holds one bit
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < kBytesMax && i < in_.size(); ++i) {
    const auto byte = static_cast<std::uint8_t>(in_[i]);
    value |= static_cast<std::uint64_t>(byte & 0x7f) << (7 * i);
    if (byte < 0x80 && (i + 1 < kBytesMax || byte <= 1)) {
      in_ = after(in_, i + 1);
      return value;
    }
  }
  mark_bad();
  return 0;
}

ByteView Reader::raw(std::size_t count) {
  if (count > in_.size()) {
    mark_bad();
    return {};
  }
  const ByteView taken(in_.data(), count);
  in_ = after(in_, count);
  return taken;
}

// A malformed length reads as 0.
ByteView Reader::bytes() { return raw(varint()); }

}  // namespace ostraka::base
