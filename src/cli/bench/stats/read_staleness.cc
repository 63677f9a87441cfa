#include "cli/bench/stats/read_staleness.h"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace ostraka::bench::internal {
namespace {

constexpr std::string_view kStampDigits = "0123456789abcdef";
constexpr int kStampBase = 16;

}  // namespace

void write_stamp(std::string& value, std::uint64_t stamp) {
  for (std::size_t at = kStampBytes; at-- > 0; stamp /= kStampDigits.size()) {
    value[at] = kStampDigits[stamp % kStampDigits.size()];
  }
}

std::uint64_t read_stamp(base::ByteView value) {
  std::uint64_t stamp = 0;
  std::from_chars(value.data(), value.data() + std::min(value.size(), kStampBytes), stamp,
                  kStampBase);
  return stamp;
}

std::uint64_t ReadStaleness::stamp(std::string& value, std::uint64_t now) {
  last_stamp_ = std::max(now, last_stamp_ + 1);
  write_stamp(value, last_stamp_);
  return last_stamp_;
}

void ReadStaleness::acknowledged(std::uint64_t key, std::uint64_t stamp, std::uint64_t now) {
  if (++count_ > writes_max_) {
    writes_.clear();
    count_ = 1;
    known_from_ = now;
  }
  writes_[key].push_back({.stamp = stamp, .acknowledged = now});
}

std::uint64_t ReadStaleness::age_of(std::uint64_t key, base::ByteView value,
                                    std::uint64_t sent) const {
  const auto of_key = writes_.find(key);
  if (of_key == writes_.end()) {
    return 0;
  }
  std::uint64_t stamp = read_stamp(value);
  stamp = stamp > last_stamp_ ? 0 : stamp;  // a value from another run
  const std::vector<Write>& writes = of_key->second;
  const auto first = std::ranges::lower_bound(writes, stamp, {}, &Write::acknowledged);
  const auto own =
      stamp == 0 ? writes.end() : std::ranges::find(first, writes.end(), stamp, &Write::stamp);
  if (own == writes.end() && stamp >= known_from_) {
    return 0;  // in flight or with unknown outcome, so it may be the newest value
  }
  const std::uint64_t done_by = own == writes.end() ? known_from_ : own->acknowledged;
  const auto replacing = std::find_if(own == writes.end() ? first : own, writes.end(),
                                      [done_by](const Write& w) { return w.stamp > done_by; });
  return replacing == writes.end() ? 0 : sent - std::min(sent, replacing->acknowledged);
}

}  // namespace ostraka::bench::internal
