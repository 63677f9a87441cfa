// A Redis stream on top of Collection: entries ordered by ID, and the stream's metadata.
//
// An entry's value is the list of its fields and values. Both ends are stored, so neither appending
// nor trimming has to skip tombstones. Errors, threads and commit(): as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change.h"
#include "codec/types/stream.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"

#include <cstdint>
#include <optional>

namespace ostraka::kv {

// Kept in the record's attributes.
struct StreamHead {
  codec::StreamId last;         // the next entry's ID must be greater
  codec::StreamId first;        // ID of the first entry; 0-0 if empty
  codec::StreamId max_removed;  // the highest ID deleted by stream_remove
  std::uint64_t added = 0;      // entries ever added
  std::uint64_t groups = 0;
  std::uint64_t last_group = 0;       // the highest group number assigned
  std::uint64_t orphaned_groups = 0;  // destroyed groups that still have rows

  [[nodiscard]] codec::StreamState state() const {
    return {.last = last, .max_removed = max_removed, .added = added};
  }
};

class Stream {
 public:
  using Found = Collection::Found;
  using Direction = ElementIterator::Direction;

  explicit Stream(LiveKeys& keys) : collection_(keys, codec::DataType::stream) {}

  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key);
  // An empty stream is not deleted.
  [[nodiscard]] base::Status commit(model::LogIndex index);

  [[nodiscard]] const StreamHead& head() const { return head_; }
  [[nodiscard]] StreamHead& change_head() {
    head_changed_ = true;
    return head_;
  }
  // Records the head for the change log, unless the recorded changes imply it.
  void record_state();
  // For the rows of consumer groups.
  [[nodiscard]] Collection& collection() { return collection_; }
  [[nodiscard]] const Collection& collection() const { return collection_; }
  [[nodiscard]] std::uint64_t size() const { return is_cleared_ ? 0 : collection_.size(); }

  // The fields; valid until the next call.
  [[nodiscard]] base::Result<std::optional<base::ByteView>> find(codec::StreamId id);
  // Iterates over [first, last] in either direction. A write invalidates the iterator.
  [[nodiscard]] ElementIterator iter(codec::StreamId first, codec::StreamId last,
                                     Direction direction = Direction::forward) const;

  // Requires an id above head().last.
  [[nodiscard]] base::Status append(codec::StreamId id, base::ByteView fields);
  // Returns whether the entry existed.
  [[nodiscard]] base::Result<bool> remove(codec::StreamId id);
  // As remove(), but leaves the highest deleted ID unchanged.
  [[nodiscard]] base::Result<bool> erase(codec::StreamId id);
  // Counts the entries below `id`, stopping at `enough`.
  [[nodiscard]] base::Result<std::uint64_t> count_below(codec::StreamId id,
                                                        std::uint64_t enough) const;
  // Requires at least `count` entries.
  [[nodiscard]] base::Status remove_oldest(std::uint64_t count);

 private:
  [[nodiscard]] base::Result<Found> read_head(Found found);
  // Call after the first entry was removed.
  [[nodiscard]] base::Status find_first();

  Collection collection_;
  bool is_cleared_ = false;  // opened, but absent
  StreamHead head_;
  std::optional<codec::StreamState> recorded_;  // none: the stream is new to the change log
  bool head_changed_ = false;
  bool lost_first_ = false;
};

}  // namespace ostraka::kv
