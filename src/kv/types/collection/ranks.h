// Which element is the n-th, and how many are in front of one, in logarithmic time.
//
// Over one ordered part of a spread collection. Elements choose themselves as separators: one
// belongs to level i when the hash of its key ends with 5·i zero bits. The part `counts` has a row
// for each separator of each level, and one for the beginning, that says how many elements there
// are up to the next one. What rows there are follows from the elements and from the largest size
// that there was, so nothing is balanced. docs/design/0012-collections.md.
//
// A packed collection has no such rows: it is gone through. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/types/collection/collection.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Ranks {
 public:
  // `part` is Part::items or Part::order; one part of a collection can have ranks.
  Ranks(Collection& collection, Part part) : collection_(collection), part_(part) {}

  // With each put() of a new element, and each remove() of one that was there.
  void added(std::string key) { note(std::move(key), 1); }
  void removed(std::string key) { note(std::move(key), -1); }
  // Behind the last of them, before anybody asks: neighbours share the work. Errors here and below:
  // io_error, corruption.
  [[nodiscard]] base::Status count_changes();
  // Makes the levels that are missing for the size, from the elements.
  [[nodiscard]] base::Status build_from(unsigned level);
  // How many elements have a smaller key; `key` need not be one.
  [[nodiscard]] base::Result<std::uint64_t> rank_of(base::ByteView key) const;
  // The key with so many in front of it; none behind the last one.
  [[nodiscard]] base::Result<std::optional<std::string>> key_at(std::uint64_t rank) const;

 private:
  struct Separator {
    std::string key;  // empty: the beginning
    std::uint64_t count = 0;
  };
  struct Change {
    std::string key;
    int elements = 0;  // more than before
  };

  void note(std::string key, int elements);
  // One for each key that is new or gone, the last key first.
  void order_changes();
  // Between the separators that there were before. False: the level does not exist.
  [[nodiscard]] base::Result<bool> add_to_counts(unsigned level);
  [[nodiscard]] base::Status split_at_level(unsigned level, base::ByteView key);
  [[nodiscard]] base::Status merge_at_level(unsigned level, base::ByteView key);
  // The last separator of the level that is not behind `key`, or, `strictly`, before it. None: the
  // level does not exist.
  [[nodiscard]] base::Result<std::optional<Separator>> before(unsigned level, base::ByteView key,
                                                              bool strictly) const;
  // Elements with from <= key < to. Both are separators of the level; at level 0 they may be any.
  [[nodiscard]] base::Result<std::uint64_t> count(unsigned level, base::ByteView from,
                                                  base::ByteView to) const;
  [[nodiscard]] base::Status set(unsigned level, const Separator& separator);
  // Makes a level from the one below it.
  [[nodiscard]] base::Status build(unsigned level);
  // The highest one; 0: there are the elements only.
  [[nodiscard]] base::Result<unsigned> top() const;

  Collection& collection_;
  Part part_;
  std::vector<Change> changes_;  // that the counts do not know
};

}  // namespace ostraka::kv
