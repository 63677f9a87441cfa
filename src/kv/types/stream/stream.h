// A stream over a collection: entries in the order of their ids, and what the stream knows of all
// that it ever had.
//
// An entry's value is the list of its fields and values. Both ends are known, so neither appending
// nor trimming passes over what was removed. Errors, threads and what ends a change: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/stream.h"
#include "kv/state/live_keys.h"
#include "kv/types/collection/collection.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>

namespace ostraka::kv {

// Kept in the record's attributes.
struct StreamHead {
  codec::StreamId last;         // the next entry's is above it
  codec::StreamId first;        // of the first entry; 0-0: there is none
  codec::StreamId max_removed;  // the highest one that stream_remove has removed
  std::uint64_t added = 0;      // entries, ever
  std::uint64_t groups = 0;
  std::uint64_t last_group = 0;       // the highest number that a group got
  std::uint64_t orphaned_groups = 0;  // groups that are gone and have rows yet
};

class Stream {
 public:
  using Found = Collection::Found;
  using Direction = ElementIterator::Direction;

  explicit Stream(LiveKeys& keys) : collection_(keys, codec::DataType::stream) {}

  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key);
  // A stream without entries stays.
  [[nodiscard]] base::Status commit(model::LogIndex index);

  [[nodiscard]] const StreamHead& head() const { return head_; }
  [[nodiscard]] StreamHead& change_head() {
    head_changed_ = true;
    return head_;
  }
  // For what lies beside the entries: groups.
  [[nodiscard]] Collection& collection() { return collection_; }
  [[nodiscard]] const Collection& collection() const { return collection_; }
  [[nodiscard]] std::uint64_t size() const { return is_cleared_ ? 0 : collection_.size(); }

  // The fields; valid until the next call.
  [[nodiscard]] base::Result<std::optional<base::ByteView>> find(codec::StreamId id);
  // Entries of [first, last], from either side; writing ends it.
  [[nodiscard]] ElementIterator iter(codec::StreamId first, codec::StreamId last,
                                     Direction direction = Direction::forward) const;

  // Requires an id above head().last.
  [[nodiscard]] base::Status append(codec::StreamId id, base::ByteView fields);
  // Whether it was there.
  [[nodiscard]] base::Result<bool> remove(codec::StreamId id);
  // How many entries are below the id; at most `enough` are counted.
  [[nodiscard]] base::Result<std::uint64_t> count_below(codec::StreamId id,
                                                        std::uint64_t enough) const;
  // Requires that there are so many.
  [[nodiscard]] base::Status remove_oldest(std::uint64_t count);

 private:
  [[nodiscard]] base::Result<Found> read_head(Found found);
  // After the first entry was removed.
  [[nodiscard]] base::Status find_first();

  Collection collection_;
  bool is_cleared_ = false;  // opened, and not there
  StreamHead head_;
  bool head_changed_ = false;
  bool lost_first_ = false;
};

}  // namespace ostraka::kv
