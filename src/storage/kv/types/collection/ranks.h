// Order statistics for one ordered part of a row-encoded collection: the rank of a key and the key
// at a rank, in logarithmic time.
//
// The structure is a deterministic skip list with counts. An element is a separator of level i if
// the hash of its key ends in 5·i zero bits. For each level, the part `counts` has one row per
// separator and one for the beginning, holding the number of elements up to the next separator. The
// rows depend only on the elements and the largest size so far, so there is no rebalancing. Design:
// docs/design/0012.
//
// A packed collection has no such rows and is scanned instead. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/types/collection/collection.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Ranks {
 public:
  // `part` is Part::items or Part::order. Only one part of a collection can have ranks.
  Ranks(Collection& collection, Part part) : collection_(collection), part_(part) {}

  // Call for each put() of a new element and each remove() of an existing element.
  void added(std::string key) { note(std::move(key), 1); }
  void removed(std::string key) { note(std::move(key), -1); }
  // Call after the last change and before any query. Batching lets adjacent changes share work.
  // Errors here and below: io_error, corruption.
  [[nodiscard]] base::Status count_changes();
  // Builds the levels that the current size requires, from `level` up.
  [[nodiscard]] base::Status build_from(unsigned level);
  // The number of elements with a smaller key; `key` need not exist.
  [[nodiscard]] base::Result<std::uint64_t> rank_of(base::ByteView key) const;
  // The key with this rank; none if the rank is out of range.
  [[nodiscard]] base::Result<std::optional<std::string>> key_at(std::uint64_t rank) const;

 private:
  struct Separator {
    std::string key;  // empty: the beginning
    std::uint64_t count = 0;
  };
  struct Change {
    std::string key;
    int elements = 0;  // change in the number of elements
  };

  void note(std::string key, int elements);
  // Reduces the changes to one per added or removed key, in descending key order.
  void order_changes();
  // Updates the counts of the existing separators. Returns false if the level does not exist.
  [[nodiscard]] base::Result<bool> add_to_counts(unsigned level);
  [[nodiscard]] base::Status split_at_level(unsigned level, base::ByteView key);
  [[nodiscard]] base::Status merge_at_level(unsigned level, base::ByteView key);
  // The level's last separator at or before `key`, or `strictly` before it. None if the level does
  // not exist.
  [[nodiscard]] base::Result<std::optional<Separator>> before(unsigned level, base::ByteView key,
                                                              bool strictly) const;
  // Counts the elements in [from, to). Both must be separators of the level, except at level 0.
  [[nodiscard]] base::Result<std::uint64_t> count(unsigned level, base::ByteView from,
                                                  base::ByteView to) const;
  [[nodiscard]] base::Status set(unsigned level, const Separator& separator);
  // Builds a level from the level below.
  [[nodiscard]] base::Status build(unsigned level);
  // The highest level; 0 if there are no count rows.
  [[nodiscard]] base::Result<unsigned> top() const;

  Collection& collection_;
  Part part_;
  std::vector<Change> changes_;  // not yet reflected in the counts
};

}  // namespace ostraka::kv
