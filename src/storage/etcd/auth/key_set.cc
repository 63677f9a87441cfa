#include "storage/etcd/auth/key_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::etcd::auth {
namespace {

// The lowest key; as a `range_end`, no end.
constexpr base::ByteView kZeroByte("\0", 1);

}  // namespace

KeySet::Interval KeySet::interval_of(base::ByteView key, base::ByteView range_end) {
  // A watch may start at the empty key, which cannot exist.
  const std::string begin(key.empty() ? kZeroByte : key);
  if (range_end == kZeroByte) {
    return {.begin = begin, .end = {}};
  }
  return {.begin = begin, .end = range_end <= begin ? begin + '\0' : std::string(range_end)};
}

void KeySet::add(base::ByteView key, base::ByteView range_end) {
  intervals_.push_back(interval_of(key, range_end));
}

void KeySet::merge() {
  std::ranges::sort(intervals_, {}, &Interval::begin);
  std::vector<Interval> merged;
  for (Interval& next : intervals_) {
    if (merged.empty() || (!merged.back().end.empty() && merged.back().end < next.begin)) {
      merged.push_back(std::move(next));
    } else if (std::string& end = merged.back().end;
               !end.empty() && (next.end.empty() || end < next.end)) {
      end = std::move(next.end);
    }
  }
  intervals_ = std::move(merged);
}

bool KeySet::contains(base::ByteView key, base::ByteView range_end) const {
  const Interval wanted = interval_of(key, range_end);
  const auto after = std::ranges::upper_bound(intervals_, wanted.begin, {}, &Interval::begin);
  if (after == intervals_.begin()) {
    return false;
  }
  const std::string& end = std::prev(after)->end;
  return end.empty() || (!wanted.end.empty() && wanted.end <= end);
}

bool KeySet::contains_all_keys() const { return contains(kZeroByte, kZeroByte); }

}  // namespace ostraka::etcd::auth
