// The ordered log of changes: each with its key, its old value and its new value.
//
// The log does not interpret values. Revisions and sequences are dense, so a ChangePosition is a
// resumable cursor, and following the log takes one get() per change and no scan. Two indexes by
// key serve historical reads: the changes that replaced a value, and each key's last deletion.
//
// Errors of all methods: io_error, corruption. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/etcd/internal/layout.h"
#include "storage/etcd/limits.h"
#include "storage/etcd/rows.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::etcd {

struct Change {
  base::ByteView key = {};
  std::optional<base::ByteView> old_value = {};  // none: the change created the key
  std::optional<base::ByteView> new_value = {};  // none: the change deleted the key
  std::int64_t time_ms = 0;                      // log time
  // Set by read().
  ChangePosition next = {};
  std::uint64_t stored_bytes = 0;
};

class ChangeLog {
 public:
  // Returns whether the scan continues.
  using VisitDeletion = std::move_only_function<bool(base::ByteView key, ChangePosition)>;

  explicit ChangeLog(Rows& rows) : rows_(rows) {}

  // The changes of a revision are appended in order, and all get the time of the first. Returns the
  // bytes stored.
  [[nodiscard]] base::Result<std::uint64_t> append(ChangePosition position, const Change& change);

  // The views are valid until the next find() or read(). None if the log has no such change.
  [[nodiscard]] base::Result<std::optional<Change>> find(ChangePosition position);
  // For a change that must exist.
  [[nodiscard]] base::Result<Change> read(ChangePosition position);

  // The first change above `revision` that replaced or deleted a value of the key. Starts a scan.
  [[nodiscard]] base::Result<std::optional<ChangePosition>> first_replacement(
      base::ByteView key, std::int64_t revision);
  [[nodiscard]] base::Result<std::optional<ChangePosition>> last_deletion(base::ByteView key);
  // Visits the last deletion of each key in a range that is not a single key, in key order.
  [[nodiscard]] base::Status scan_deletions(KeyRange range, VisitDeletion visit);

  // Deletes changes from `cursor` on and below `revision`, as far as the budget goes, and advances
  // the cursor. The next call starts there and does not pass the engine's tombstones again. Returns
  // the bytes freed.
  [[nodiscard]] base::Result<std::uint64_t> collect(ChangePosition& cursor, std::int64_t revision,
                                                    Budget budget);

 private:
  Rows& rows_;
  std::string read_row_;
  std::string appended_row_;
  ChangePosition appended_;
  std::int64_t appended_time_ms_ = 0;
};

}  // namespace ostraka::etcd
