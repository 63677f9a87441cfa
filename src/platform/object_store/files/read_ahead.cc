#include "platform/object_store/files/read_ahead.h"

#include <algorithm>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr std::size_t kHeadBytes = std::size_t{16} << 10;
constexpr std::size_t kWindowBytesMin = std::size_t{128} << 10;
constexpr std::size_t kWindowBytesMax = std::size_t{4} << 20;
// Above this, all windows are dropped. A restore reads about two files of each point at a time.
constexpr std::size_t kReadAheadBytesMax = std::size_t{256} << 20;

}  // namespace

bool ReadAhead::Window::covers(std::uint64_t from, std::size_t length) const {
  return from >= offset && (reaches_end || from - offset + length <= bytes.size());
}

base::Result<std::size_t> ReadAhead::read(const std::string& key, std::uint64_t offset,
                                          std::span<char> out) {
  if (out.size() > kWindowBytesMax) {
    OSTRAKA_ASSIGN(const std::string bytes, store_.get(key, offset, out.size()));
    return bytes.copy(out.data(), out.size());
  }
  if (bytes_ > kReadAheadBytesMax) {
    clear();
  }
  Entry& entry = entries_[key];
  const bool is_in_head = offset + out.size() <= kHeadBytes || entry.head.reaches_end;
  Window& window = is_in_head ? entry.head : entry.moving;
  if (!window.covers(offset, out.size())) {
    const std::size_t grown = window.covers(offset, 0) ? 2 * window.bytes.size() : 0;
    const std::size_t length =
        is_in_head ? kHeadBytes
                   : std::clamp(std::max(grown, out.size()), kWindowBytesMin, kWindowBytesMax);
    const std::uint64_t from = is_in_head ? 0 : offset;
    OSTRAKA_ASSIGN(std::string bytes, store_.get(key, from, length));
    bytes_ = bytes_ - window.bytes.size() + bytes.size();
    const bool reaches_end = bytes.size() < length;
    window = {.offset = from, .bytes = std::move(bytes), .reaches_end = reaches_end};
  }
  return window.bytes.copy(out.data(), out.size(),
                           std::min<std::uint64_t>(offset - window.offset, window.bytes.size()));
}

void ReadAhead::forget(const std::string& key) {
  if (const auto entry = entries_.extract(key)) {
    bytes_ -= entry.mapped().head.bytes.size() + entry.mapped().moving.bytes.size();
  }
}

void ReadAhead::clear() {
  entries_.clear();
  bytes_ = 0;
}

}  // namespace ostraka::object_store
