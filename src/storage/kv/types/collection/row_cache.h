// A cache of recently scanned row ranges. Each range is complete, so it also proves absence.
//
// A deleted row leaves a tombstone in the write buffer, and in the engine until compaction, and
// every scan must skip those tombstones again. Changing scores, a set with high turnover or a queue
// with one stuck item put thousands of them in the way of every command. With the cache they are
// skipped once, and lookups stay in memory.
//
// Every applied write updates the cache, so results never depend on its content. Threads: the
// shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/types/collection/row_iterator.h"
#include "storage/kv/types/collection/row_page.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::kv {

// The uncached rows.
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

  // `budget` is shared by the node's caches; if null, only `bytes_max` applies.
  RowCache(const RowSource& source, std::size_t bytes_max, base::Budget* budget)
      : source_(source), bytes_max_(bytes_max), budget_(budget) {}

  // Several iterators may be open at once.
  [[nodiscard]] std::unique_ptr<RowIterator> iter(RowRange range);
  // Fills `value` if the row is present.
  [[nodiscard]] Known find(base::ByteView row, std::string& value);
  // No value means that the row is removed. Returns true if the row was known to be absent before.
  bool written(base::ByteView row, std::optional<base::ByteView> value);
  // Shrinks a little towards the size limit and the share that other caches leave.
  void shrink_to_budget();
  void clear();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  class Scan;
  struct KeyRange {
    std::string upper;
    std::shared_ptr<RowPage> page;  // shared with iterators, so it survives eviction
    std::size_t counted_bytes = 0;
    bool used = false;  // since the clock hand last passed
  };
  using CachedRanges = std::map<std::string, KeyRange, std::less<>>;  // by lower bound
  using Place = CachedRanges::iterator;

  [[nodiscard]] Place holding(base::ByteView row);
  // The cached range that covers the keys just below `upper`.
  [[nodiscard]] Place reaching(base::ByteView upper);
  // Loads a page at the beginning of the range, or at its end in reverse. Requires that it is not
  // cached.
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
  // Created on first use, so that a record cache on its own can use the entire budget.
  std::optional<base::BudgetShare> share_;
  CachedRanges cached_ranges_;
  std::string clock_hand_;  // where the search for an eviction victim resumes
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::kv
