// Remembers how many keys remain after a page of a list.
//
// Each page reports the count of the whole remaining range, so counting it anew would make a list
// take quadratic time. The count of a range at a revision never changes, so entries need no
// invalidation. The oldest entries are evicted. Threads: one reactor.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace ostraka::gateway::etcd_api {

// The keys from `key` up to `range_end`, at a revision.
struct CountedRange {
  std::int64_t revision = 0;
  std::string range_end = {};
  std::string key = {};
  friend std::strong_ordering operator<=>(const CountedRange&, const CountedRange&) = default;
};

struct KnownCount {
  std::string key;
  std::int64_t count = 0;
};

class CountCache {
 public:
  explicit CountCache(std::size_t bytes_max = std::size_t{1} << 20) : bytes_max_(bytes_max) {}

  void add(CountedRange range, std::int64_t count);
  // The smallest known range that contains `range` and has the same revision and end.
  [[nodiscard]] std::optional<KnownCount> find(const CountedRange& range) const;

 private:
  using Counts = std::map<CountedRange, std::int64_t>;

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  Counts counts_;
  std::deque<Counts::iterator> by_age_;  // oldest first
};

}  // namespace ostraka::gateway::etcd_api
