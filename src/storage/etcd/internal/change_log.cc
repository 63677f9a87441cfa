#include "storage/etcd/internal/change_log.h"

#include "base/assert.h"

#include <limits>
#include <vector>

namespace ostraka::etcd {
namespace {

// The flags in the first byte of a change's row.
constexpr std::uint8_t kHasOldValue = 1;
constexpr std::uint8_t kHasNewValue = 2;
constexpr std::uint8_t kRevisionContinues = 4;

constexpr std::size_t kPositionBytes = 12;
constexpr std::size_t kFieldsBytesUsual = 24;  // of a row, without its keys and values

std::string with_position(std::string prefix, ChangePosition position) {
  append_ordered(prefix, static_cast<std::uint64_t>(position.revision));
  append_ordered(prefix, position.sequence, 4);
  return prefix;
}

// The position at the end of `bytes`.
base::Result<ChangePosition> position_in(base::ByteView bytes) {
  if (bytes.size() < kPositionBytes) {
    return corrupt_row("the position of a change");
  }
  bytes.remove_prefix(bytes.size() - kPositionBytes);
  return ChangePosition{.revision = static_cast<std::int64_t>(read_ordered(bytes.substr(0, 8))),
                        .sequence = static_cast<std::uint32_t>(read_ordered(bytes.substr(8)))};
}

std::string change_row_key(ChangePosition position) {
  return with_position(row_key(RowKind::change), position);
}

// The length keeps a key's rows apart from those of a longer key with the same start.
std::string replacement_row_key(base::ByteView key, ChangePosition position) {
  std::string prefix = row_key(RowKind::replacement);
  prefix.reserve(kFieldsBytesUsual + key.size() + kPositionBytes);
  base::Writer(prefix).bytes(key);
  return with_position(std::move(prefix), position);
}

base::Result<Change> decode_change(ChangePosition position, base::ByteView row) {
  base::Reader in(row);
  const std::uint8_t flags = in.u8();
  Change change{.stored_bytes = row.size()};
  change.time_ms = static_cast<std::int64_t>(in.varint());
  change.key = in.bytes();
  if ((flags & kHasOldValue) != 0) {
    change.old_value = in.bytes();
  }
  if ((flags & kHasNewValue) != 0) {
    change.new_value = in.bytes();
  }
  if (!in.finished() || (flags & (kHasOldValue | kHasNewValue)) == 0) {
    return corrupt_row("a change");
  }
  change.next =
      (flags & kRevisionContinues) != 0
          ? ChangePosition{.revision = position.revision, .sequence = position.sequence + 1}
          : ChangePosition{.revision = position.revision + 1};
  return change;
}

// What collect() must know of a change to delete its rows.
struct CompactedChange {
  ChangePosition position;
  std::string key;
  bool is_replacement = false;
  bool is_deletion = false;
};

}  // namespace

base::Result<std::uint64_t> ChangeLog::append(ChangePosition position, const Change& change) {
  OSTRAKA_ASSERT(change.old_value.has_value() || change.new_value.has_value(), "nothing changed");
  if (position.sequence == 0) {
    appended_time_ms_ = change.time_ms;
  } else {
    const ChangePosition previous{.revision = position.revision, .sequence = position.sequence - 1};
    if (appended_ != previous) {
      OSTRAKA_ASSIGN(const Change last, read(previous));
      appended_time_ms_ = last.time_ms;
      appended_row_ = read_row_;
    }
    appended_row_[0] = static_cast<char>(appended_row_[0] | kRevisionContinues);
    rows_.put(change_row_key(previous), appended_row_);
  }
  appended_ = position;
  appended_row_.clear();
  appended_row_.reserve(kFieldsBytesUsual + change.key.size() +
                        change.old_value.value_or("").size() +
                        change.new_value.value_or("").size());
  base::Writer out(appended_row_);
  out.u8(static_cast<std::uint8_t>((change.old_value.has_value() ? kHasOldValue : 0) |
                                   (change.new_value.has_value() ? kHasNewValue : 0)));
  out.varint(static_cast<std::uint64_t>(appended_time_ms_));
  out.bytes(change.key);
  if (change.old_value.has_value()) {
    out.bytes(*change.old_value);
    rows_.put(replacement_row_key(change.key, position), {});
  }
  if (change.new_value.has_value()) {
    out.bytes(*change.new_value);
  } else {
    rows_.put(row_key(RowKind::deletion, change.key), with_position({}, position));
  }
  rows_.put(change_row_key(position), appended_row_);
  return appended_row_.size();
}

base::Result<std::optional<Change>> ChangeLog::find(ChangePosition position) {
  OSTRAKA_ASSIGN(const bool is_present, rows_.get(change_row_key(position), read_row_));
  if (!is_present) {
    return std::nullopt;
  }
  return decode_change(position, read_row_);
}

base::Result<Change> ChangeLog::read(ChangePosition position) {
  OSTRAKA_ASSIGN(const std::optional<Change> change, find(position));
  if (!change.has_value()) {
    return corrupt_row("a change is missing");
  }
  return *change;
}

base::Result<std::optional<ChangePosition>> ChangeLog::first_replacement(base::ByteView key,
                                                                         std::int64_t revision) {
  base::Result<std::optional<ChangePosition>> found;
  OSTRAKA_TRY(
      rows_.scan(replacement_row_key(key, {.revision = revision + 1}),
                 replacement_row_key(key, {.revision = std::numeric_limits<std::int64_t>::max()}),
                 Direction::forward, [&found](base::ByteView row, base::ByteView) {
                   found = position_in(row);
                   return false;
                 }));
  return found;
}

base::Result<std::optional<ChangePosition>> ChangeLog::last_deletion(base::ByteView key) {
  std::string value;
  OSTRAKA_ASSIGN(const bool is_present, rows_.get(row_key(RowKind::deletion, key), value));
  if (!is_present) {
    return std::nullopt;
  }
  return position_in(value);
}

base::Status ChangeLog::scan_deletions(KeyRange range, VisitDeletion visit) {
  return scan_keys(rows_, RowKind::deletion, range,
                   [&visit](base::ByteView key, base::ByteView value) -> base::Result<bool> {
                     OSTRAKA_ASSIGN(const ChangePosition position, position_in(value));
                     return visit(key, position);
                   });
}

base::Result<std::uint64_t> ChangeLog::collect(ChangePosition& cursor, std::int64_t revision,
                                               Budget budget) {
  std::vector<CompactedChange> compacted;
  std::uint64_t bytes = 0;
  ChangePosition resume{.revision = revision};
  const auto note = [&](base::ByteView row, base::ByteView value) -> base::Result<bool> {
    OSTRAKA_ASSIGN(const ChangePosition position, position_in(row));
    if (budget.is_spent()) {
      resume = position;
      return false;
    }
    OSTRAKA_ASSIGN(const Change change, decode_change(position, value));
    compacted.push_back({.position = position,
                         .key = std::string(change.key),
                         .is_replacement = change.old_value.has_value(),
                         .is_deletion = !change.new_value.has_value()});
    bytes += value.size();
    budget.spend(kRowsPerRemoval, value.size());
    return true;
  };
  OSTRAKA_TRY(scan_rows(rows_, change_row_key(cursor), change_row_key(resume), note));
  for (const CompactedChange& change : compacted) {
    rows_.remove(change_row_key(change.position));
    if (change.is_replacement) {
      rows_.remove(replacement_row_key(change.key, change.position));
    }
    if (change.is_deletion) {
      OSTRAKA_ASSIGN(const std::optional<ChangePosition> last, last_deletion(change.key));
      if (last == change.position) {
        rows_.remove(row_key(RowKind::deletion, change.key));
      }
    }
  }
  cursor = resume;
  return bytes;
}

}  // namespace ostraka::etcd
