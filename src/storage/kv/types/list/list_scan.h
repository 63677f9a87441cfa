// The reads of one list operation that may pass many items: lookups by index or value, and ranges.
// A long list is read through its segments (segment_cursor.h), and any other list item by item.
// Both give the same results.
//
// Errors: io_error, corruption; in memory-only mode also not_in_memory. Threads: the shard's
// reactor. Nothing may be read after a write to the list.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/list/list.h"
#include "storage/kv/types/list/list_arguments.h"
#include "storage/kv/types/list/segment_cursor.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class ListScan {
 public:
  struct Query {
    base::ByteView value;
    List::Direction direction = List::Direction::forward;
    std::uint64_t skipped = 0;   // leading matches that do not count
    std::uint64_t wanted = 1;    // the search ends after this many matches
    std::uint64_t examined = 0;  // or after this many items
  };
  struct Matches {
    std::uint64_t count = 0;
    // In the order of the search, with their indexes from the left end. Empty if `count` exceeds
    // ListLimits::items_max.
    std::vector<List::Item> items = {};
  };

  ListScan(ShardState& state, const List& list, const codec::Operation& operation);

  // The items that the operation may examine.
  [[nodiscard]] std::uint64_t examined_max() const { return examined_max_; }
  // The operation only prepares its own apply, and has now read what it needs.
  [[nodiscard]] bool has_prefetched() const;

  // Requires index < size(). None if more than examined_max() items lie before the nearer end.
  [[nodiscard]] base::Result<std::optional<std::string>> position_at(std::uint64_t index);
  [[nodiscard]] base::Result<Matches> search(const Query& query);
  // Appends the values as results. Returns false if they exceed the limits of one operation.
  [[nodiscard]] base::Result<bool> append_values(Span span, std::string& results);
  // All values but the first `query.wanted` matches. None if they exceed the limit in bytes.
  [[nodiscard]] base::Result<std::optional<std::vector<std::string>>> values_without(Query query);
  // Call before removing `count` items.
  void prepare_removal(std::uint64_t count);

 private:
  [[nodiscard]] SegmentCursor segments(RowRange range, SegmentCursor::Need need);
  [[nodiscard]] base::Result<Matches> search_items(const Query& query) const;
  [[nodiscard]] base::Result<Matches> search_segments(const Query& query);
  [[nodiscard]] base::Result<bool> append_segments(base::ByteView place, std::uint64_t count,
                                                   std::string& results);
  [[nodiscard]] ElementIterator iter(const ListSegment& segment, List::Direction direction) const;

  ShardState& state_;
  const ListLimits& limits_;
  const List& list_;
  const std::uint64_t examined_max_;
  const bool is_segmented_;
  bool has_used_segments_ = false;
};

}  // namespace ostraka::kv
