// The kinds of row, and the encodings of the header row and of a key's record.
//
// Format: docs/formats/etcd.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/rows.h"

#include <compare>
#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::etcd {

// The first byte of a row's key. The rows of a backup sort in the order in which a load needs them.
// auth::kRowPrefix is 'a'.
enum class RowKind : char {
  header = 'H',
  extension = 'I',
  lease = 'L',
  value = 'V',
  change = 'c',
  deletion = 'd',
  deadline = 'e',
  attachment = 'k',
  replacement = 'o',
};

[[nodiscard]] std::string row_key(RowKind kind, base::ByteView rest = {});
// The exclusive upper bound of the rows of a kind.
[[nodiscard]] std::string row_end(RowKind kind);
// Big-endian, so that rows sort by the number.
void append_ordered(std::string& out, std::uint64_t number, int bytes = 8);
[[nodiscard]] std::uint64_t read_ordered(base::ByteView bytes);

[[nodiscard]] std::unexpected<base::Error> corrupt_row(const char* what);

// The keys that a request's `key` and `range_end` select.
struct KeyRange {
  base::ByteView key;
  base::ByteView range_end;

  [[nodiscard]] bool is_single() const { return range_end.empty(); }
  [[nodiscard]] bool is_open() const { return range_end == base::ByteView("\0", 1); }
  [[nodiscard]] bool contains(base::ByteView other) const {
    return is_single() ? other == key : other >= key && (is_open() || other < range_end);
  }
};

// Like Rows::Visit, but an error ends the scan and becomes its result.
using VisitRow = std::move_only_function<base::Result<bool>(base::ByteView, base::ByteView)>;
[[nodiscard]] base::Status scan_rows(Rows& rows, base::ByteView lower, base::ByteView upper,
                                     VisitRow visit);
// For a kind whose rows are named by a user's key, which `visit` gets. Not for a single key.
[[nodiscard]] base::Status scan_keys(Rows& rows, RowKind kind, KeyRange range, VisitRow visit);

// The place of a change in the change log.
struct ChangePosition {
  std::int64_t revision = 0;
  std::uint32_t sequence = 0;  // within the revision, from 0
  friend constexpr auto operator<=>(const ChangePosition&, const ChangePosition&) = default;
};

// A version of a key. `value` points into the encoded record.
struct Record {
  std::int64_t create_revision = 0;
  ChangePosition written = {};  // its revision is the mod_revision
  std::int64_t version = 0;
  std::int64_t lease = 0;
  base::ByteView value = {};
};

[[nodiscard]] std::string encode_record(const Record& record);
// Errors: corruption.
[[nodiscard]] base::Result<Record> decode_record(base::ByteView encoded);
[[nodiscard]] KeyValue key_value_of(base::ByteView key, const Record& record);

// The defaults are those of an empty store.
struct Header {
  std::int64_t revision = 1;
  std::int64_t compacted = 0;
  std::uint64_t generation = 1;
  std::uint64_t compact_after_ms = kCompactAfterMsDefault;

  // Each revision from here to `revision` has changes. A load or a recovery leaves a gap before it.
  std::int64_t first_revision = 2;
  // The log time of the first revision above `compacted` that has changes, if there is one.
  std::int64_t oldest_change_ms = 0;
  std::int64_t last_deletion = 0;  // a read at or after this revision need not look for deletions
  ChangePosition collected = {};   // the changes before it are deleted

  std::uint64_t key_count = 0;
  std::uint64_t live_bytes = 0;
  std::uint64_t history_bytes = 0;

  std::uint64_t lease_count = 0;
  std::int64_t lease_clock_ms = 0;
  std::int64_t advanced_at_ms = 0;    // the log time at which the lease clock had that value
  std::int64_t next_deadline_ms = 0;  // a lower bound on all deadlines, on the lease clock

  // False until an auth command or a load has written. It saves each command the read of an absent
  // row, which no cache holds.
  bool may_have_users = false;

  bool is_loading = false;
  bool has_loaded_auth = false;      // the auth rows are those of the unfinished load
  std::int64_t loaded_revision = 0;  // the highest revision of the unfinished load
  std::uint64_t load_id = 0;         // of the unfinished or the last load

  bool is_recovered = false;  // the next write command skips revisions (Store::note_recovery())
};

[[nodiscard]] std::string encode_header(const Header& header);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<Header> decode_header(base::ByteView encoded);

}  // namespace ostraka::etcd
