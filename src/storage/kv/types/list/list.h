// A Redis list on top of Collection, with its items ordered by position (list_positions.h).
//
// Both ends are stored, so operations there take constant time. An index maps directly to a
// position unless items were inserted or removed in the middle; then the list is scanned from the
// nearer end. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/list/list_positions.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class List {
 public:
  using Found = Collection::Found;
  using Direction = ElementIterator::Direction;
  enum class Side : std::uint8_t { left, right };
  // An item's position, and its index for the change log.
  struct Item {
    std::string place;
    std::uint64_t index = 0;
  };

  explicit List(LiveKeys& keys) : items_(keys, codec::DataType::list) {}

  // These behave as in Collection. Errors here and below: io_error, corruption.
  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key);
  // Ends the edit. The object must be reopened before further use.
  [[nodiscard]] base::Status commit(model::LogIndex index);

  [[nodiscard]] std::uint64_t size() const { return items_.size(); }
  [[nodiscard]] bool is_row_encoded() const { return items_.is_row_encoded(); }
  // The prefix of the items' rows, and their range. Both require is_row_encoded().
  [[nodiscard]] std::string rows() const { return items_.rows_of(Part::items); }
  [[nodiscard]] RowRange row_range(Direction direction) const;
  // Requires index < size(). Takes any number of steps; ListScan::position_at() has a limit.
  [[nodiscard]] base::Result<std::string> find_position(std::uint64_t index) const;
  // The position that the iterator reaches after `steps`. Requires that the item exists.
  [[nodiscard]] static base::Result<std::string> position_after(ElementIterator iter,
                                                                std::uint64_t steps);
  // Whether an index maps directly to a position.
  [[nodiscard]] bool is_dense() const { return inserted_ == 0 && end_ - first_ == size(); }
  // Requires that the item exists. Valid until the next call.
  [[nodiscard]] base::Result<base::ByteView> value_at(base::ByteView place);
  // Iterates from an item in either direction. A write invalidates the iterator.
  [[nodiscard]] ElementIterator iter(base::ByteView place, Direction direction) const;
  [[nodiscard]] ElementIterator iter(Direction direction) const;
  // The positions [lower, upper).
  [[nodiscard]] ElementIterator iter(base::ByteView lower, base::ByteView upper,
                                     Direction direction) const;

  [[nodiscard]] base::Status push(Side side, base::ByteView value);
  [[nodiscard]] base::Status set(const Item& item, base::ByteView value);
  // Inserts at `index`, between two adjacent items. Returns false if no position is free; the list
  // must then be renumbered.
  [[nodiscard]] base::Result<bool> insert(base::ByteView before, base::ByteView behind,
                                          std::uint64_t index, base::ByteView value);
  // Each index is the item's index after the removal of those before it in `items`.
  [[nodiscard]] base::Status remove(const std::vector<Item>& items);
  // Replaces all items and keeps the key's expiry.
  [[nodiscard]] base::Status assign(const std::vector<std::string>& values);
  // The key counts as written even if nothing changes.
  void touch() { ends_changed_ = true; }

 private:
  [[nodiscard]] base::Result<Found> read_ends(Found found);
  // Finds both ends again after a removal that may have included the first or last item.
  [[nodiscard]] base::Status settle();

  Collection items_;
  std::uint64_t first_ = list_positions::kMiddle;  // number of the first item
  std::uint64_t end_ = list_positions::kMiddle;    // number of the last item, plus one
  std::uint64_t inserted_ = 0;                     // items whose position has several numbers
  bool ends_changed_ = false;
};

}  // namespace ostraka::kv
