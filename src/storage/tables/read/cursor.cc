#include "storage/tables/read/cursor.h"

namespace ostraka::tables {

// Continues after an error, so that one attempt records the misses of all sources.
template <typename Move>
base::Status MergingCursor::move_all(bool is_forward, Move move) {
  is_forward_ = is_forward;
  base::Status status;
  std::optional<Row> nearest;
  for (const std::unique_ptr<Cursor>& source : sources_) {
    if (const base::Status moved = move(*source); !moved.has_value()) {
      if (status.has_value()) {
        status = moved;
      }
    } else if (const std::optional<Row>& row = source->row();
               row.has_value() &&
               (!nearest.has_value() ||
                (is_forward ? row->key < nearest->key : row->key > nearest->key))) {
      nearest = row;
    }
  }
  set_row(status.has_value() ? nearest : std::nullopt);
  return status;
}

base::Status MergingCursor::seek(base::ByteView key) {
  key_ = key;
  return move_all(true, [this](Cursor& source) { return source.seek(key_); });
}

base::Status MergingCursor::seek_before(base::ByteView key) {
  key_ = key;
  return move_all(false, [this](Cursor& source) { return source.seek_before(key_); });
}

base::Status MergingCursor::next() {
  if (!is_forward_) {
    return seek(std::string(row()->key) + '\0');
  }
  key_ = row()->key;
  return move_all(true, [this](Cursor& source) {
    return source.row().has_value() && source.row()->key == key_ ? source.next() : base::Status();
  });
}

base::Status MergingCursor::prev() {
  if (is_forward_) {
    return seek_before(row()->key);
  }
  key_ = row()->key;
  return move_all(false, [this](Cursor& source) {
    return source.row().has_value() && source.row()->key == key_ ? source.prev() : base::Status();
  });
}

}  // namespace ostraka::tables
