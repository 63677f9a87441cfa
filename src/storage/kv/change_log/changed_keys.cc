// The position and the cursor walk over the anchors of the log, one shard's range at a time. Within
// a range, the cursor holds the range's end and the last row that was read. The end is fixed by the
// first page: a merge must not add anchors whose earlier rows the cursor has already passed.
#include "storage/kv/change_log/changed_keys.h"

#include "codec/changes/change.h"
#include "codec/changes/change_log.h"
#include "codec/changes/changed_rows.h"
#include "storage/kv/change_log/change_log_operations.h"
#include "storage/kv/types/string/string_form.h"
#include "storage/versioned/key.h"

#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::ChangeGap;

// Clients wait while a page is built.
constexpr std::size_t kChangedKeysPageBytes = std::size_t{128} << 10;
constexpr char kAtRangeStart = 0;
constexpr char kWithinRange = 1;

std::optional<codec::ReadChangesStep> next_read_of(const codec::ChangedKeysStep& step) {
  codec::ReadChangesStep read{.keyspace = step.keyspace,
                              .position = step.position,
                              .after = codec::ChangeRowId::end_of(step.after),
                              .until = step.timestamp,
                              .page_bytes = kChangedKeysPageBytes};
  if (!step.cursor.starts_with(kWithinRange)) {
    return read;
  }
  base::Reader in(step.cursor.substr(1));
  read.end = in.bytes();
  read.after = {.timestamp = in.i64(),
                .epoch = in.varint(),
                .anchor = std::string(in.bytes()),
                .sequence = in.varint()};
  return in.finished() ? std::optional(read) : std::nullopt;
}

std::string cursor_within(base::ByteView end, const codec::ChangeRowId& last) {
  std::string cursor(1, kWithinRange);
  base::Writer out(cursor);
  out.bytes(end);
  out.i64(last.timestamp);
  out.varint(last.epoch);
  out.bytes(last.anchor);
  out.varint(last.sequence);
  return cursor;
}

ChangeGap gap_in(base::ByteView results) {
  if (codec::is_sole_failure(results, codec::Failure::no_change_stream)) {
    return ChangeGap::no_stream;
  }
  if (codec::is_sole_failure(results, codec::Failure::cursor_too_old)) {
    return ChangeGap::incomplete;
  }
  return codec::is_sole_failure(results, codec::Failure::fence_closed) ? ChangeGap::resharded
                                                                       : ChangeGap::none;
}

// A change does not tell the form of a string, so a string counts as a collection unless its values
// show that it is plain. This includes a change of the expiry: an edit that altered no byte may
// have made the string chunked, and an incremental backup would copy its record without its rows.
bool may_change_rows(const codec::Change& change) {
  const auto is_long = [](const std::optional<base::ByteView>& value) {
    return value.has_value() && value->size() > kEditedPlainBytesMax;
  };
  const bool has_whole_values =
      change.kind == codec::ChangeKind::put || change.kind == codec::ChangeKind::remove;
  return change.type != codec::DataType::string || !has_whole_values ||
         change.is_old_value_omitted || is_long(change.old_value) || is_long(change.new_value);
}

class ChangedKeysPage {
 public:
  ChangedKeysPage(ShardState& state, versioned::KeyPrefix prefix) : state_(state) {
    versioned::append_prefix(prefix_, prefix);
  }

  base::Status answer(const codec::ReadChangesStep& read, codec::ResultWriter& out) {
    std::string storage;
    std::string results;
    codec::ResultWriter to_results(results);
    if (has_migrated_since(read)) {
      to_results.failure(codec::Failure::fence_closed);
    } else {
      OSTRAKA_TRY(perform_change_log_operation(state_, read.encode(storage), to_results));
    }
    reply_.gap = gap_in(results);
    const std::optional<codec::ChangePage> page = codec::read_change_page(results);
    if (!page.has_value() && reply_.gap == ChangeGap::none) {
      out.failure(codec::is_sole_failure(results, codec::Failure::not_closed)
                      ? codec::Failure::not_closed
                      : codec::Failure::bad_arguments);
      return {};
    }
    if (page.has_value()) {
      for (const codec::ChangeRow& row : page->rows) {
        OSTRAKA_TRY(add(row));
      }
      advance(read, *page);
    }
    // A backup's timestamp was chosen under a lock of this very shard, so its clock has passed it.
    if (page.has_value() && state_.lineage.excludes(read.after.timestamp)) {
      reply_.gap = ChangeGap::incomplete;
    }
    reply_.setting_ms = state_.change_log.setting_of(read.keyspace);
    reply_.prefix = prefix_;
    reply_.summaries = summaries_;
    reply_.cursor = cursor_;
    codec::write_changed_keys(reply_, out);
    return {};
  }

 private:
  // A stream continues through a migration, which writes and deletes rows without any change.
  [[nodiscard]] bool has_migrated_since(const codec::ReadChangesStep& read) const {
    return state_.meta.extent.is_fenced(read.keyspace) ||
           (state_.fences.find(read.keyspace) != nullptr && !state_.lineage.empty() &&
            std::cmp_less_equal(read.after.timestamp, state_.lineage.current().forgotten_upto));
  }

  base::Status add(const codec::ChangeRow& row) {
    reply_.changes += row.count;
    reply_.bytes += row.changes.size();
    codec::ChangeReader changes(row.changes);
    for (codec::Change change;;) {
      OSTRAKA_ASSIGN(const bool has_change, changes.next(change));
      if (!has_change) {
        return {};
      }
      if (change.kind == codec::ChangeKind::flush) {
        reply_.gap = ChangeGap::flushed;
      } else if (change.kind == codec::ChangeKind::swap) {
        reply_.gap = ChangeGap::swapped;
      } else {
        add_key(change.key, may_change_rows(change));
      }
      if (change.kind == codec::ChangeKind::rename) {
        add_key(change.name, may_change_rows(change));
      }
    }
  }

  // The changes of a collection repeat its key.
  void add_key(base::ByteView key, bool is_collection) {
    if (!summaries_.empty() && key == last_key_ && is_collection == was_collection_) {
      return;
    }
    last_key_ = key;
    was_collection_ = is_collection;
    stored_key_ = prefix_;
    state_.meta.extent.append_position(stored_key_, key);
    codec::append_key_summary(summaries_, {.key = stored_key_, .is_collection = is_collection});
  }

  void advance(const codec::ReadChangesStep& read, const codec::ChangePage& page) {
    const base::ByteView upper = page.status.upper;
    const base::ByteView end =
        upper.empty() || (!read.end.empty() && read.end < upper) ? read.end : upper;
    if (page.has_more) {
      reply_.position = read.position;
      cursor_ = cursor_within(end, page.rows.back().id);
    } else if (!end.empty()) {
      reply_.position = end;
      cursor_.assign(1, kAtRangeStart);
    }
  }

  ShardState& state_;
  codec::ChangedKeys reply_;
  std::string prefix_;
  std::string summaries_;
  std::string cursor_;
  std::string stored_key_;
  base::ByteView last_key_;
  bool was_collection_ = false;
};

}  // namespace

base::Status answer_changed_keys(ShardState& state, const Keyspaces& keyspaces,
                                 const codec::Operation& operation, codec::ResultWriter& out) {
  const auto read = codec::ChangedKeysStep::decode(operation).and_then(next_read_of);
  if (!read.has_value()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  return ChangedKeysPage(state, keyspaces.prefix(operation.keyspace)).answer(*read, out);
}

}  // namespace ostraka::kv
