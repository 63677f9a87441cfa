// The keys of tables, and ranges of them.
//
// A table holds rows of several column families, so its keys are the engine's keys with the number
// of the family in front. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "port/engine.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::tables {

// Sessions and metadata are small and are read by every entry, so they stay on the nodes.
[[nodiscard]] constexpr bool is_in_tables(port::Family family) {
  return family == port::Family::data || family == port::Family::history ||
         family == port::Family::expiry;
}

// Writes into `out`, which is cleared.
void make_table_key(port::Family family, base::ByteView key, std::string& out);

// [lower, upper) of table keys. Both bounds are always given.
struct KeyRange {
  std::string lower = {};
  std::string upper = {};
  friend bool operator==(const KeyRange&, const KeyRange&) = default;

  [[nodiscard]] bool is_empty() const { return lower >= upper; }
  [[nodiscard]] bool holds(base::ByteView key) const { return key >= lower && key < upper; }
  [[nodiscard]] bool covers(const KeyRange& other) const {
    return lower <= other.lower && other.upper <= upper;
  }
  [[nodiscard]] bool overlaps(const KeyRange& other) const {
    return lower < other.upper && other.lower < upper;
  }
};

[[nodiscard]] KeyRange key_range_of(const port::FamilyRange& range);
// The inverse. `range` must lie within one family.
[[nodiscard]] port::FamilyRange family_range_of(const KeyRange& range);
// The sorted ranges of those families that are in tables.
[[nodiscard]] std::vector<KeyRange> key_ranges_of(const std::vector<port::FamilyRange>& ranges);

// The shortest key k with `before` < k <= `key`. Requires `before` < `key`.
[[nodiscard]] base::ByteView shortest_separator(base::ByteView before, base::ByteView key);

inline constexpr std::uint64_t kWholeShare = 1024;
// Estimates how much of `range` lies before `key`, from 0 to kWholeShare, as if its keys were
// spread evenly.
[[nodiscard]] std::uint64_t share_before(const KeyRange& range, base::ByteView key);

}  // namespace ostraka::tables
