// The source side of a database migration: builds one page of chunks, from all keys or from the
// dirty marks of a round. A chunk holds the current content, not the content at the time of
// marking.
#include "codec/cluster/migration_fence.h"
#include "storage/kv/reshard/migration_chunks.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/terminated.h"

#include <algorithm>
#include <optional>
#include <string>

namespace ostraka::kv {
namespace {

constexpr std::size_t kPageBytesMax = std::size_t{256} << 10;
// The nominal cost of examining any item, however small. It bounds the time per page.
constexpr std::size_t kExaminedBytesPerItem = 128;
// A long string is sent in parts of this many pages, because importing a part rewrites the entire
// string.
constexpr std::size_t kPagesOfPart = 128;
constexpr char kRowsEnd = '\xff';

// Where a page begins.
struct MigrationCursor {
  std::string at;  // a position or a dirty mark
  // The fields below apply inside a key whose record is sent but whose content is not complete.
  bool is_inside = false;
  std::uint64_t offset = 0;
  std::string row = {};
};

std::string encode_migration_cursor(const MigrationCursor& place) {
  std::string cursor;
  base::Writer out(cursor);
  out.bytes(place.at);
  out.u8(place.is_inside ? 1 : 0);
  out.varint(place.offset);
  out.bytes(place.row);
  return cursor;
}

std::optional<MigrationCursor> decode_migration_cursor(base::ByteView cursor) {
  if (cursor.empty()) {
    return MigrationCursor();
  }
  base::Reader in(cursor);
  MigrationCursor place{.at = std::string(in.bytes()),
                        .is_inside = in.u8() != 0,
                        .offset = in.varint(),
                        .row = std::string(in.bytes())};
  return in.finished() ? std::optional(std::move(place)) : std::nullopt;
}

// The add functions return true when they are finished, and false when the page is full.
class MigrationPageBuilder {
 public:
  MigrationPageBuilder(LiveKeys& keys, model::KeyspaceId keyspace, std::size_t bytes_max,
                       MigrationCursor place)
      : keys_(keys),
        state_(keys.state()),
        keyspace_(keyspace),
        bytes_max_(bytes_max),
        place_(std::move(place)) {
    versioned::append_prefix(prefix_, state_.prefix(keyspace));
  }

  [[nodiscard]] base::Result<bool> add_all_keys() {
    Cursor cursor(state_);
    cursor.seek_forward(keyspace_, place_.at, {}, Cursor::TombstoneRuns::shown);
    for (; cursor.valid(); cursor.advance()) {
      if (!go_to(cursor.position())) {
        return false;
      }
      LiveRecord live;
      OSTRAKA_ASSIGN(const bool is_live, cursor.read(live));
      OSTRAKA_ASSIGN(const bool is_done,
                     is_stored(is_live, live)
                         ? add_key(cursor.user_key(), live, MigrationChunkKind::anew)
                         : true);
      if (!is_done) {
        return false;
      }
    }
    OSTRAKA_TRY(cursor.status());
    return true;
  }

  [[nodiscard]] base::Result<bool> add_marked(std::uint64_t round) {
    const std::string first = state_.fences.dirty_marks_prefix(keyspace_, round);
    const auto marks =
        state_.engine.iterate({.family = port::Family::meta,
                               .lower = first + place_.at,
                               .upper = state_.fences.dirty_marks_prefix(keyspace_, round + 1)});
    for (marks->seek_first(); marks->valid();) {
      if (!go_to(marks->key().substr(first.size()))) {
        return false;
      }
      const bool is_record = place_.at.starts_with(kDirtyRecordMark);
      OSTRAKA_ASSIGN(const bool is_done,
                     is_record ? add_marked_record() : add_marked_collection(*marks, first));
      if (!is_done) {
        return false;
      }
      if (is_record) {
        marks->next();
      }
    }
    OSTRAKA_TRY(marks->status());
    return true;
  }

  void write(bool is_last, codec::ResultWriter& out) const {
    const auto& bounds = state_.meta.extent.bounds();
    const std::string cursor = is_last ? std::string() : encode_migration_cursor(place_);
    codec::write_migration_page({.upper = bounds.has_value() ? bounds->upper : base::ByteView(),
                                 .cursor = cursor,
                                 .keys = keys_begun_},
                                list_, out);
  }

 private:
  [[nodiscard]] bool has_room() {
    const bool has = list_.size() + rows_.size() + examined_bytes_ < bytes_max_;
    examined_bytes_ += kExaminedBytesPerItem;
    return has;
  }

  [[nodiscard]] bool go_to(base::ByteView at) {
    if (at != place_.at) {
      place_ = {.at = std::string(at)};
    }
    return has_room();
  }

  void add(base::ByteView key, MigrationChunkKind kind, base::ByteView head,
           base::ByteView rest = {}) {
    content_.assign(1, static_cast<char>(kind));
    content_.append(head).append(rest);
    codec::append_chunk(list_, {.key = key, .content = content_});
  }

  void add_row(base::ByteView element, std::optional<base::ByteView> value) {
    base::Writer out(rows_);
    out.bytes(element);
    out.u8(value.has_value() ? 1 : 0);
    out.bytes(value.value_or(base::ByteView()));
  }

  void end_rows(base::ByteView key) {
    if (!rows_.empty()) {
      add(key, MigrationChunkKind::rows, rows_);
      rows_.clear();
    }
  }

  // A key that changes between two of its pages gets a dirty mark and is sent again.
  [[nodiscard]] base::Result<bool> add_key(base::ByteView key, const LiveRecord& live,
                                           MigrationChunkKind kind) {
    const std::size_t part = live.type == 0 ? bytes_max_ * kPagesOfPart : live.value.size();
    std::string head;
    base::Writer out(head);
    if (!std::exchange(place_.is_inside, true)) {
      out.u8(live.type);
      out.i64(live.expiry_ms);
      add(key, kind, head, live.value.substr(0, part));
      ++keys_begun_;
      place_.offset = part;
      place_.row.assign(1, static_cast<char>(Part::members));  // skips the owner row
    } else if (live.type == 0 && place_.offset < live.value.size()) {
      out.varint(place_.offset);
      add(key, MigrationChunkKind::more, head, live.value.substr(place_.offset, part));
      place_.offset += part;
    }
    if (live.type == 0) {
      return place_.offset >= live.value.size();
    }
    return kind == MigrationChunkKind::anew && is_row_encoded(live.value) ? add_rows(key, live)
                                                                          : true;
  }

  [[nodiscard]] base::Result<bool> add_rows(base::ByteView key, const LiveRecord& live) {
    OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(live.value));
    std::string rows;
    append_rows_of(rows, prefix_, root);
    const auto iter = state_.buffer.elements.iter(
        {.lower = rows + place_.row, .upper = rows + kRowsEnd}, Elements::CacheFill::no);
    // Add at least one row, or a page that begins here would make no progress.
    for (; iter->valid() && (rows_.empty() || has_room()); iter->step()) {
      add_row(iter->key().substr(rows.size()), iter->value());
    }
    OSTRAKA_TRY(iter->status());
    end_rows(key);
    if (iter->valid()) {
      place_.row = iter->key().substr(rows.size());
    }
    return !iter->valid();
  }

  [[nodiscard]] base::Result<bool> add_marked_record() {
    const base::ByteView key = state_.meta.extent.key_at(base::ByteView(place_.at).substr(1));
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool is_live, keys_.find(keyspace_, key, live));
    if (is_stored(is_live, live)) {
      return add_key(key, live, MigrationChunkKind::record);
    }
    add(key, MigrationChunkKind::absent, {});
    return true;
  }

  // Finds the key that currently owns the collection. Returns false if there is none.
  [[nodiscard]] base::Result<bool> find_owner(const std::string& rows, std::string origin_position,
                                              std::string& key, LiveRecord& live) {
    std::string renamed;
    OSTRAKA_ASSIGN(const bool was_renamed,
                   state_.buffer.elements.get(rows + static_cast<char>(Part::owner), renamed));
    key = state_.meta.extent.key_at(was_renamed ? renamed : origin_position);
    OSTRAKA_ASSIGN(const bool is_live, keys_.find(keyspace_, key, live));
    if (!is_stored(is_live, live) || live.type == 0 || !is_row_encoded(live.value)) {
      return false;
    }
    OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(live.value));
    origin_position.clear();
    append_rows_of(origin_position, prefix_, root);
    return origin_position == rows;
  }

  // Handles all marks of the collection at `marks`, and moves the iterator past them. A collection
  // is attached to a key by writing its boundary rows or, in a rename, its owner row. The marks of
  // those rows sort first and cause the entire collection to be sent.
  [[nodiscard]] base::Result<bool> add_marked_collection(port::EngineIterator& marks,
                                                         const std::string& first) {
    base::ByteView rest = base::ByteView(place_.at).substr(place_.at.empty() ? 0 : 1);
    std::string origin_position;
    if (!versioned::take_terminated(rest, origin_position) ||
        rest.size() < versioned::kVersionBytes) {
      return base::fail(base::ErrorCode::corruption, "mark of a row");
    }
    rest.remove_prefix(versioned::kVersionBytes);
    const bool has_come = rest.empty() || rest.front() == static_cast<char>(Part::owner);
    const std::string name = place_.at.substr(0, place_.at.size() - rest.size());
    const std::string rows = prefix_ + name;
    const std::string own_marks = first + name;
    std::string key;
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool is_owned, find_owner(rows, std::move(origin_position), key, live));
    if (is_owned && !has_come) {
      return add_marked_rows(marks, own_marks, rows, key);
    }
    OSTRAKA_ASSIGN(const bool is_done,
                   is_owned ? add_key(key, live, MigrationChunkKind::anew) : true);
    marks.seek(own_marks + kRowsEnd + kRowsEnd);
    return is_done;
  }

  // May leave marks unprocessed; the page is then full, which the next check detects.
  [[nodiscard]] base::Result<bool> add_marked_rows(port::EngineIterator& marks,
                                                   const std::string& own_marks,
                                                   const std::string& rows, base::ByteView key) {
    std::string value;
    for (; marks.valid() && marks.key().starts_with(own_marks) && (rows_.empty() || has_room());
         marks.next()) {
      const std::string element(marks.key().substr(own_marks.size()));
      OSTRAKA_ASSIGN(const bool is_there, state_.buffer.elements.get(rows + element, value));
      add_row(element, is_there ? std::optional<base::ByteView>(value) : std::nullopt);
    }
    end_rows(key);
    return true;
  }

  LiveKeys& keys_;
  ShardState& state_;
  const model::KeyspaceId keyspace_;
  const std::size_t bytes_max_;
  MigrationCursor place_;
  std::string prefix_;  // prefix of the stored keys
  std::string list_;
  std::string rows_;  // rows of the chunk being built
  std::string content_;
  std::size_t examined_bytes_ = 0;
  std::uint64_t keys_begun_ = 0;
};

}  // namespace

base::Status answer_export_chunks(LiveKeys& keys, const codec::Operation& operation,
                                  codec::ResultWriter& out) {
  ShardState& state = keys.state();
  const codec::MigrationPageRequest page_request = codec::read_migration_page_request(operation);
  std::optional<MigrationCursor> place = decode_migration_cursor(page_request.cursor);
  // Page boundaries depend on local garbage collection, so a log entry must not export.
  if (!state.is_reading() || !place.has_value() || page_request.bytes == 0) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  const MigrationFence* const fence = state.fences.find(operation.keyspace);
  if (fence == nullptr || !fence->marks() || fence->epoch != page_request.epoch ||
      fence->round != page_request.pass + 1 ||
      state.fences.is_invalidated(operation.keyspace, *fence)) {
    out.nil();
    return {};
  }
  if (state.buffer.stored_index < state.fences.changed_at()) {
    OSTRAKA_TRY(state.write());  // marks are read from the engine
  }
  MigrationPageBuilder page(keys, operation.keyspace,
                            std::min<std::size_t>(page_request.bytes, kPageBytesMax),
                            *std::move(place));
  // A key that has just expired by the read clock must not fail the read with too_stale.
  const ShardState::Observers observers = state.enter_dry_run();
  const base::Result<bool> is_last =
      page_request.pass == 0 ? page.add_all_keys() : page.add_marked(page_request.pass);
  state.leave_dry_run(observers);
  OSTRAKA_TRY(is_last);
  page.write(*is_last, out);
  return {};
}

}  // namespace ostraka::kv
