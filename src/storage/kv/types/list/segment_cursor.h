// Goes through a range of a long list in segments (list_segments.h), and reads those that are not
// cached. In memory-only mode it pauses after a bounded amount of reading, so that the operation
// runs again in a later turn of the reactor (port/cold_read.h).
//
// Threads: the shard's reactor. A write invalidates the cursor and its segments.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/collection/row_iterator.h"
#include "storage/kv/types/list/list_segments.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace ostraka::kv {

class SegmentCursor {
 public:
  // What each segment must have, besides its size.
  struct Need {
    std::optional<base::ByteView> matches_of = {};
    bool values = false;  // only forward
  };

  // `prefix_bytes` of each row's key precede the position. Requires state.list_segments.
  SegmentCursor(ShardState& state, RowRange range, std::size_t prefix_bytes, Need need);

  // Null at the end. A segment is valid as long as the cursor. It may extend beyond the far end of
  // the range. Errors: not_in_memory (also for a pause), io_error, corruption.
  [[nodiscard]] base::Result<const ListSegment*> next();

 private:
  [[nodiscard]] base::Result<const ListSegment*> find_next();
  [[nodiscard]] bool meets_need(const ListSegment& segment) const;
  [[nodiscard]] bool is_applied(const ListSegment& segment) const;
  // Reads the whole range, or as much of it as makes one segment.
  [[nodiscard]] base::Result<ListSegment> read(const RowRange& range, bool is_whole);
  const ListSegment* hand_out(ListSegment segment, bool is_kept);

  ShardState& state_;
  ListSegments& segments_;
  const RowRange range_;
  RowRange rest_;
  const std::size_t prefix_bytes_;
  const Need need_;
  const std::uint32_t hash_;   // of need_.matches_of
  std::size_t last_work_ = 0;  // of the last read(), in items
  std::size_t kept_work_ = 0;  // that the next run need not repeat
  std::deque<ListSegment> unkept_;
};

}  // namespace ostraka::kv
