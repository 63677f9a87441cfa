// Stretches of rows that were walked lately: which rows there are, and so which there are not.
//
// A removed row leaves a mark among the writes that wait, and in the engine until its files are
// merged; each walk steps over all of them again. Scores that change, a set whose members come and
// go, a queue with one item that stays: each has thousands in the way of every command. Here they
// are stepped over once, and a search is one in memory.
//
// It is told each write when it is applied: results never depend on what is in it. Threads: the
// shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "kv/types/collection/row_iterator.h"
#include "kv/types/collection/row_page.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::kv {

// The rows as they are without the cache.
class RowSource {
 public:
  RowSource() = default;
  RowSource(const RowSource&) = delete;
  RowSource& operator=(const RowSource&) = delete;
  virtual ~RowSource() = default;
  [[nodiscard]] virtual std::unique_ptr<RowIterator> scan_applied(const RowRange& range) const = 0;
  [[nodiscard]] virtual base::Result<bool> get_applied(base::ByteView row,
                                                       std::string& value) const = 0;
};

class RowCache {
 public:
  enum class Known : std::uint8_t { nothing, absent, present };

  // `budget`: of the node's caches; null: the bound alone counts.
  RowCache(const RowSource& source, std::size_t bytes_max, base::Budget* budget)
      : source_(source), bytes_max_(bytes_max), budget_(budget) {}

  // Several may be under way.
  [[nodiscard]] std::unique_ptr<RowIterator> iter(RowRange range);
  // `value` is filled when it is present.
  [[nodiscard]] Known find(base::ByteView row, std::string& value);
  // No value: the row is removed. True when it was known to be absent before.
  bool written(base::ByteView row, std::optional<base::ByteView> value);
  // Down to its bound, and to what other caches leave; a little each time.
  void shrink_to_budget();
  void clear();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  class Scan;
  struct KeyRange {
    std::string upper;
    std::shared_ptr<RowPage> page;  // a walk keeps its own, whatever becomes of the stretch
    std::size_t counted_bytes = 0;
    bool used = false;  // since the hand came by
  };
  using CachedRanges = std::map<std::string, KeyRange, std::less<>>;  // by where they begin
  using Place = CachedRanges::iterator;

  [[nodiscard]] Place holding(base::ByteView row);
  // The one that has what lies right in front of `upper`.
  [[nodiscard]] Place reaching(base::ByteView upper);
  // One at the beginning of [lower, upper), or at its end. Requires that none is there.
  [[nodiscard]] base::Result<Place> load(RowRange range);
  [[nodiscard]] bool has_room();
  [[nodiscard]] std::size_t limit() const;
  Place join_neighbours(Place place);
  bool join_next(Place place);
  void halve(Place place);
  void count(Place place);
  Place erase(Place place);

  const RowSource& source_;
  std::size_t bytes_max_;
  base::Budget* budget_;
  // Not before it is needed: a cache of records that is alone may have all of the budget.
  std::optional<base::BudgetShare> share_;
  CachedRanges cached_ranges_;
  std::string clock_hand_;  // where the search for an unused one goes on
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::kv
