// A list over a collection: its items lie in the order of their places (places.h).
//
// Both ends are known, so what happens there costs the same whatever the length. As long as nothing
// was removed from the middle or inserted there, the place of an item follows from its index, too;
// else it is looked for from the nearer end. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/live_keys.h"
#include "kv/types/collection/collection.h"
#include "kv/types/list/list_positions.h"
#include "model/ids.h"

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

  explicit List(LiveKeys& keys) : items_(keys, codec::DataType::list) {}

  // As those of Collection. Errors here and below: io_error, corruption.
  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key);
  // Ends the change, and what is known of the list.
  [[nodiscard]] base::Status commit(model::LogIndex index);

  [[nodiscard]] std::uint64_t size() const { return items_.size(); }
  // Requires index < size(). None: it would take too many steps to find it.
  [[nodiscard]] base::Result<std::optional<std::string>> position_at(std::uint64_t index) const;
  // Of an item that is there; valid until the next call.
  [[nodiscard]] base::Result<base::ByteView> value_at(base::ByteView place);
  // From an item on, in either direction; writing ends it.
  [[nodiscard]] ElementIterator iter(base::ByteView place, Direction direction) const;
  [[nodiscard]] ElementIterator iter(Direction direction) const;

  [[nodiscard]] base::Status push(Side side, base::ByteView value);
  [[nodiscard]] base::Status set(base::ByteView place, base::ByteView value);
  // Between two neighbours. False: there is no room, see renumber().
  [[nodiscard]] base::Result<bool> insert(base::ByteView before, base::ByteView behind,
                                          base::ByteView value);
  [[nodiscard]] base::Status remove(const std::vector<std::string>& places);
  // Makes it a list of these items; its deadline stays.
  [[nodiscard]] base::Status assign(const std::vector<std::string>& values);
  // The key counts as written even if nothing changes.
  void touch() { ends_changed_ = true; }

 private:
  [[nodiscard]] base::Result<Found> read_ends(Found found);
  [[nodiscard]] bool is_dense() const { return inserted_ == 0 && end_ - first_ == size(); }
  // Finds both ends after items were removed that were not known to be the outermost ones.
  [[nodiscard]] base::Status settle();

  Collection items_;
  std::uint64_t first_ = places::kMiddle;  // number of the first item
  std::uint64_t end_ = places::kMiddle;    // behind that of the last one
  std::uint64_t inserted_ = 0;             // items whose place has several numbers
  bool ends_changed_ = false;
};

}  // namespace ostraka::kv
