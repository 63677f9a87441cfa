#include "storage/tables/key_range.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::tables {
namespace {

std::size_t common_prefix(base::ByteView a, base::ByteView b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

// Six bytes, so that the product with kWholeShare does not overflow.
std::uint64_t number_at(base::ByteView key, std::size_t offset) {
  std::uint64_t number = 0;
  for (std::size_t i = offset; i < offset + 6; ++i) {
    number = (number << 8U) | (i < key.size() ? static_cast<std::uint8_t>(key[i]) : 0U);
  }
  return number;
}

}  // namespace

void make_table_key(port::Family family, base::ByteView key, std::string& out) {
  out.assign(1, static_cast<char>(family));
  out.append(key);
}

KeyRange key_range_of(const port::FamilyRange& range) {
  KeyRange keys;
  make_table_key(range.family, range.lower, keys.lower);
  make_table_key(range.family, range.upper, keys.upper);
  if (range.upper.empty()) {
    ++keys.upper.front();
  }
  return keys;
}

port::FamilyRange family_range_of(const KeyRange& range) {
  return {.family = static_cast<port::Family>(range.lower.front()),
          .lower = range.lower.substr(1),
          .upper = range.upper.substr(1)};
}

std::vector<KeyRange> key_ranges_of(const std::vector<port::FamilyRange>& ranges) {
  std::vector<KeyRange> keys;
  for (const port::FamilyRange& range : ranges) {
    if (is_in_tables(range.family)) {
      keys.push_back(key_range_of(range));
    }
  }
  std::ranges::sort(keys, {}, &KeyRange::lower);
  return keys;
}

base::ByteView shortest_separator(base::ByteView before, base::ByteView key) {
  OSTRAKA_ASSERT(before < key, "keys are in increasing order");
  return key.substr(0, common_prefix(before, key) + 1);
}

std::uint64_t share_before(const KeyRange& range, base::ByteView key) {
  if (key <= range.lower || key >= range.upper) {
    return key <= range.lower ? 0 : kWholeShare;
  }
  const std::size_t offset = common_prefix(range.lower, range.upper);
  const std::uint64_t first = number_at(range.lower, offset);
  const std::uint64_t width = number_at(range.upper, offset) - first;
  return width == 0 ? kWholeShare / 2 : (number_at(key, offset) - first) * kWholeShare / width;
}

}  // namespace ostraka::tables
