// The keys that a user may read, or may write: a union of key ranges. Threads: values.
#pragma once

#include "base/bytes.h"

#include <string>
#include <vector>

namespace ostraka::etcd::auth {

// A `key` and a `range_end` mean what they mean in a RangeRequest.
class KeySet {
 public:
  void add(base::ByteView key, base::ByteView range_end);
  // Call it after the last add() and before contains().
  void merge();

  // Whether every key of the range is in the set, even if no single added range covers it. An empty
  // range counts as its first key, so that a request always needs some permission.
  [[nodiscard]] bool contains(base::ByteView key, base::ByteView range_end = {}) const;
  [[nodiscard]] bool contains_all_keys() const;

 private:
  struct Interval {
    std::string begin;
    std::string end;  // empty: unbounded
  };
  [[nodiscard]] static Interval interval_of(base::ByteView key, base::ByteView range_end);

  std::vector<Interval> intervals_;  // after merge(): sorted, with a gap between any two
};

}  // namespace ostraka::etcd::auth
