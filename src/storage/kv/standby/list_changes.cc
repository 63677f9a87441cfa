// The changes of lists.
#include "storage/kv/apply/limits.h"
#include "storage/kv/standby/collection_edit.h"
#include "storage/kv/types/list/list.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

class ListChangesApplier {
 public:
  explicit ListChangesApplier(const CollectionEdit& edit)
      : edit_(edit), events_(edit.keys.state().changes), list_(edit.keys), rest_(edit.changes) {}

  // Returns the changes that need another edit, because the list must be renumbered first.
  [[nodiscard]] base::Result<std::span<const codec::Change>> apply() {
    OSTRAKA_TRY(list_.edit(edit_.keyspace, edit_.key()));
    base::Status applied;
    while (applied.has_value() && !rest_.empty() && !is_crowded_) {
      applied = rest_.front().new_value.has_value() ? write_item(rest_.front()) : remove_items();
    }
    OSTRAKA_TRY(commit_after(applied, [this] { return list_.commit(edit_.index); }));
    return rest_;
  }

 private:
  [[nodiscard]] base::Status write_item(const codec::Change& change) {
    const std::uint64_t index = change.offset;
    const base::ByteView value = change.new_value.value_or("");
    if (index > list_.size() || (change.had_value() && index == list_.size())) {
      return mismatch("a list is too short");
    }
    if (change.had_value()) {
      OSTRAKA_ASSIGN(std::string place, list_.find_position(index));
      OSTRAKA_TRY(list_.set({.place = std::move(place), .index = index}, value));
      events_.note_event(EventKind::list, "lset");
    } else if (index == 0 || index == list_.size()) {
      const bool is_right = index == list_.size();
      OSTRAKA_TRY(list_.push(is_right ? List::Side::right : List::Side::left, value));
      events_.note_event(EventKind::list, is_right ? "rpush" : "lpush");
    } else {
      OSTRAKA_ASSIGN(const std::string before, list_.find_position(index - 1));
      OSTRAKA_ASSIGN(const std::string behind, step(before, List::Direction::forward, 1));
      OSTRAKA_ASSIGN(const bool is_inserted, list_.insert(before, behind, index, value));
      is_crowded_ = !is_inserted;
      events_.note_event(EventKind::list, "linsert");
    }
    rest_ = rest_.subspan(is_crowded_ ? 0 : 1);
    return {};
  }

  // Takes the leading removals that proceed in one direction, as those of one command do. Finding
  // each index from an end of the list would make a long LREM quadratic.
  [[nodiscard]] base::Status remove_items() {
    const bool is_forward = rest_.size() < 2 || rest_[1].offset >= rest_[0].offset;
    std::vector<List::Item> items;
    std::uint64_t previous = 0;
    for (const codec::Change& change : rest_) {
      if (change.new_value.has_value() ||
          (!items.empty() && (change.offset >= items.back().index) != is_forward)) {
        break;
      }
      if (change.offset >= list_.size() - items.size()) {
        return mismatch("a list is too short");
      }
      // The index before any of these removals.
      const std::uint64_t index = change.offset + (is_forward ? items.size() : 0);
      OSTRAKA_ASSIGN(std::string place, items.empty()
                                            ? list_.find_position(index)
                                            : find_from(items.back().place, previous, index));
      note_removal(change.offset, list_.size() - items.size());
      items.push_back({.place = std::move(place), .index = change.offset});
      previous = index;
    }
    rest_ = rest_.subspan(items.size());
    return list_.remove(items);
  }

  void note_removal(std::uint64_t index, std::uint64_t size) {
    const std::string_view elsewhere = index + 1 == size ? "rpop" : "lrem";
    events_.note_event(EventKind::list, index == 0 ? "lpop" : elsewhere);
  }

  // The position of the item `index`, given that the item `known_index` is at `known`.
  [[nodiscard]] base::Result<std::string> find_from(base::ByteView known, std::uint64_t known_index,
                                                    std::uint64_t index) const {
    const bool is_forward = index > known_index;
    const std::uint64_t distance = is_forward ? index - known_index : known_index - index;
    if (list_.is_dense() || distance > std::min(index, list_.size() - 1 - index)) {
      return list_.find_position(index);
    }
    return step(known, is_forward ? List::Direction::forward : List::Direction::reverse, distance);
  }

  [[nodiscard]] base::Result<std::string> step(base::ByteView from, List::Direction direction,
                                               std::uint64_t distance) const {
    return List::position_after(list_.iter(from, direction), distance);
  }

  const CollectionEdit edit_;
  KeyChanges& events_;
  List list_;
  std::span<const codec::Change> rest_;
  bool is_crowded_ = false;  // no position is free where the next change inserts
};

// The copy's positions differ from those of the original, so it may run out of them at another
// time.
base::Status renumber_list(const CollectionEdit& edit) {
  List list(edit.keys);
  OSTRAKA_TRY(list.edit(edit.keyspace, edit.key()));
  std::vector<std::string> values;
  std::size_t bytes = 0;
  ElementIterator iter = list.iter(List::Direction::forward);
  for (; iter.valid(); iter.next()) {
    bytes += values.emplace_back(iter.value()).size();
    if (bytes > kResultBytesMax || values.size() > kElementsMax) {
      return mismatch("a list is too long to be renumbered");
    }
  }
  OSTRAKA_TRY(iter.status());
  OSTRAKA_TRY(list.assign(values));
  return list.commit(edit.index);
}

}  // namespace

base::Status apply_list_changes(const CollectionEdit& edit) {
  for (CollectionEdit rest = edit;;) {
    OSTRAKA_ASSIGN(rest.changes, ListChangesApplier(rest).apply());
    if (rest.changes.empty()) {
      return {};
    }
    OSTRAKA_TRY(renumber_list(rest));
  }
}

}  // namespace ostraka::kv
