// A cache of what scans of long lists have found. A segment covers a range of one list's rows. It
// has their number and a hash of each item, so that a search skips it without reading it. A scan
// that pauses therefore keeps its progress, and a write costs it at most one segment.
//
// Invariant: every segment describes the applied rows of its range exactly, and segments do not
// overlap. They are not replicated, and results never depend on them. Design: docs/design/0012.
// Threads: the shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/collection/elements.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// All items of a segment that equal one value.
struct SegmentMatches {
  struct Match {
    std::int32_t offset = 0;    // of the position's first number from `origin`
    std::uint16_t ordinal = 0;  // the item's index in the segment
    std::uint16_t suffix = 0;   // the position's other numbers, from 1 in `suffixes`; 0: none
  };

  // Requires that the position's number is within 2^31 of that of every other match.
  void add(base::ByteView place, std::size_t ordinal);
  [[nodiscard]] std::string place_of(const Match& match) const;

  std::string value;
  std::uint64_t origin = 0;
  std::vector<Match> items;  // in list order
  std::vector<std::string> suffixes;
};

struct ListSegment {
  [[nodiscard]] static std::uint32_t hash_of(base::ByteView value);
  [[nodiscard]] std::size_t size() const { return hashes.size(); }
  // Null if the value is absent, or was not searched for.
  [[nodiscard]] const SegmentMatches* matches_of(base::ByteView value) const;
  // Returns false unless the row is one of the matches, because its ordinal is unknown then.
  [[nodiscard]] bool remove(base::ByteView row);
  [[nodiscard]] std::size_t memory() const;

  std::string lower;  // the rows [lower, upper)
  std::string upper;
  std::size_t prefix_bytes = 0;       // of a row's key, before the position
  std::vector<std::uint32_t> hashes;  // in list order
  std::vector<SegmentMatches> matches;
  std::optional<std::string> values;  // encoded as results, while a long range is being read
};

class ListSegments final : public RowWatcher {
 public:
  // Watches the rows of `state` for its own lifetime.
  explicit ListSegments(ShardState& state);
  ~ListSegments() override;

  // The first segment that ends after `row`, or the last that begins before it. May be null. A
  // segment is valid until a row is written, or until make_room(), trim() or a forget function.
  [[nodiscard]] const ListSegment* first_after(base::ByteView row) const;
  [[nodiscard]] const ListSegment* last_before(base::ByteView row) const;
  // Stores a segment. If its range is known already, adds its matches and values.
  const ListSegment& keep(ListSegment segment);

  // Call before an operation uses segments. Enforces the hard limit on memory.
  void make_room();
  // Call periodically. Frees what is not in use.
  void trim();
  void forget_values();
  void forget_list(base::ByteView rows);
  void forget_rows() override;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // The number of make_room() calls, which tells whether a read has used segments.
  [[nodiscard]] std::uint64_t uses() const { return uses_; }

  // Operations stop after their scan, because their writes would be discarded.
  bool is_prefetching = false;
  // A push has made a list long since startup.
  bool has_long_list = false;

 private:
  void on_row_written(base::ByteView row, bool is_removed) override;
  void set_bytes(std::size_t bytes);

  ShardState& state_;
  std::map<std::string, ListSegment, std::less<>> segments_;  // by upper bound
  std::size_t bytes_ = 0;
  // Only while there are segments, so that the other caches can use the entire budget.
  std::optional<base::BudgetShare> share_;
  std::uint64_t uses_ = 0;
  std::uint32_t idle_trims_ = 0;  // since the last operation
};

}  // namespace ostraka::kv
