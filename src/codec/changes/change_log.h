// The requests that read and manage a shard's change log, and their replies.
//
// A shard packs the changes (change.h) of one log entry and timestamp into rows. A row is stored at
// its anchor: the position of the shard's lower bound when the row was written. Whichever shard
// holds that position serves the row, so after a split a shard serves changes of keys that it no
// longer owns. The stream of a keyspace is the union of all rows, in the order of ChangeRowId.
//
// A reader advances to a timestamp T in two phases:
// 1. For every position, a shard has reported ChangeLogStatus::resolved() >= T. CloseTimestampStep
//    advances the clock of a shard that lags; a pending transaction has to be waited for.
// 2. Only then, ReadChangesStep returns all rows up to T, from any set of ranges that covers the
//    keyspace. A single phase would miss a write intent that is resolved after a merge, under an
//    anchor that the reader has already passed.
//
// Every request is alone in its command, and addresses the shard that holds `position`; an
// unsharded database has the empty position. Any request may fail with wrong_shard (the router
// retries) or with fence_closed (the database is being switched to another keyspace, or has moved;
// its rows can still be read). All need
// model::kClusterVersionChangeStreams. The conventions are those of codec/txn/steps.h.
//
// Format: docs/formats/changes.md. Design: docs/design/0037. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// A row ends with the change that reaches this size, so only a single change makes it much larger.
inline constexpr std::size_t kChangeRowBytes = std::size_t{32} << 10;
// The largest page that a reader can ask for. A row above the page size is alone in its page.
inline constexpr std::size_t kChangePageBytesMax = std::size_t{1} << 20;

// The place of a row in its keyspace's stream. The order keeps the changes of each key in order
// across splits and merges, and later splits and merges do not alter it.
struct ChangeRowId {
  Timestamp timestamp = 0;  // of all changes in the row; for a transaction, its commit timestamp
  std::uint64_t epoch = 0;  // of the shard's bounds; 0 in an unsharded database
  std::string anchor = {};
  std::uint64_t sequence = 0;  // ascends within the shard; has gaps

  // After all rows of this timestamp, and before all later rows.
  [[nodiscard]] static ChangeRowId end_of(Timestamp timestamp) {
    return {.timestamp = timestamp, .epoch = std::numeric_limits<std::uint64_t>::max()};
  }
  friend auto operator<=>(const ChangeRowId&, const ChangeRowId&) = default;
};

// The log of a multi-leader keyspace also has rows for its other sites. A reader gets one kind.
enum class LogRowKind : std::uint8_t {
  changes = 0,
  cells = 1,  // in place of changes (codec/multi_leader/steps.h)
};

struct ChangeRow {
  ChangeRowId id;
  std::uint32_t count = 0;      // of the changes; at least 1
  base::ByteView changes = {};  // for ChangeReader
};

struct ChangeLogStatus {
  std::string upper = {};  // where the next shard starts; empty for the last shard
  Timestamp now = 0;       // the shard's clock: only pending transactions can write before it
  // The earliest timestamp at which a write intent or a shard lock may still commit; 0: none.
  Timestamp oldest_pending = 0;
  // No row of the shard is later; 0: it never had one. After a split this is an upper bound.
  Timestamp latest_change = 0;
  // The log has every change after this timestamp. Enabling the stream and resharding set it to
  // the clock, and unsafe recovery ahead of the clock. A reader must check it even if the shard has
  // no new rows. Retention never raises it above `latest_change`, so the cursor of a consumer that
  // has read everything does not expire.
  Timestamp complete_after = 0;
  std::int64_t retention_ms = 0;  // 0: the shard records no changes (yet)
  // The keyspace's own retention. A standby fence may raise `retention_ms` above it.
  std::int64_t setting_ms = 0;

  // The shard will write no further change at or before this timestamp.
  [[nodiscard]] Timestamp resolved() const {
    return (oldest_pending == 0 ? now : std::min(now, oldest_pending)) - 1;
  }
  friend bool operator==(const ChangeLogStatus&, const ChangeLogStatus&) = default;
};
void write_change_log_status(const ChangeLogStatus& status, ResultWriter& out);
// nullopt if the result has another shape.
[[nodiscard]] std::optional<ChangeLogStatus> read_change_log_status(base::ByteView result);

// A read, which a quiesced shard can serve. Reply: a ChangeLogStatus, also without a stream.
struct ChangeLogStatusStep {
  static constexpr std::uint32_t kPassesFence = 2;
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  // Also asks the closed source of a migration, from cluster version 6 on. A reader must not
  // advance by that answer, because the later changes are in the target.
  bool passes_fence = false;

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::change_log_status,
            .keyspace = keyspace,
            .flags = passes_fence ? kPassesFence : 0,
            .key = position};
  }
};

// The target of a migration opens at the clock that the source had when it closed. A reader that
// advanced beyond it in the source would miss the target's first changes.
[[nodiscard]] inline bool passes_migration_fence(const Operation& step) {
  return step.code == OpCode::retain_changes || step.code == OpCode::read_changes ||
         (step.code == OpCode::change_log_status &&
          (step.flags & ChangeLogStatusStep::kPassesFence) != 0);
}

// A write that advances the shard's clock past `timestamp`. Reply: a ChangeLogStatus. Failure:
// clocks_differ, if the timestamp is more than kTimestampSkewMax ahead.
struct CloseTimestampStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  Timestamp timestamp = 0;  // 0: the clock only advances to the entry's log time

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::close_timestamp,
            .keyspace = keyspace,
            .number = timestamp,
            .key = position};
  }
  [[nodiscard]] static CloseTimestampStep decode(const Operation& step) {
    return {.keyspace = step.keyspace, .position = step.key, .timestamp = step.number};
  }
};

// A write that sets for how long the shard retains the keyspace's changes, up to kRetentionMsMax.
// 0 ends the stream and drops its rows. Reply: a ChangeLogStatus.
struct RetainChangesStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  std::int64_t retention_ms = 0;

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::retain_changes,
            .keyspace = keyspace,
            .number = retention_ms,
            .key = position};
  }
  [[nodiscard]] static RetainChangesStep decode(const Operation& step) {
    return {.keyspace = step.keyspace, .position = step.key, .retention_ms = step.number};
  }
};

// Tells the meta shard that unsafe recovery has lost writes, which invalidates the cursors of all
// its streams. A shard with bounds learns that from its recovery. Reply: a ChangeLogStatus.
struct NoteLostChangesStep {
  static constexpr std::uint32_t kFlag = 1;
  model::KeyspaceId keyspace = {};  // any keyspace of the shard

  // It shares its op code with RetainChangesStep.
  [[nodiscard]] static bool matches(const Operation& step) {
    return step.code == OpCode::retain_changes && (step.flags & kFlag) != 0;
  }
  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::retain_changes, .keyspace = keyspace, .flags = kFlag};
  }
};

// Reads the first rows after `after` and up to the timestamp `until`, among those whose anchors lie
// from `position` up to the nearer of `end` and the shard's upper bound. Reply: a ChangePage.
// Failures: no_change_stream; cursor_too_old if rows after `after` may be missing; not_closed if
// `until` is above the shard's resolved().
struct ReadChangesStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  base::ByteView end = {};  // exclusive; empty: the end of the keyspace
  ChangeRowId after = {};   // a row that was read, or ChangeRowId::end_of()
  Timestamp until = 0;      // inclusive
  std::size_t page_bytes = kChangePageBytesMax;
  LogRowKind rows = LogRowKind::changes;

  // The operation's `value` points into `storage`, which is overwritten.
  [[nodiscard]] Operation encode(std::string& storage) const;
  // nullopt if the cursor is malformed.
  [[nodiscard]] static std::optional<ReadChangesStep> decode(const Operation& step);
};

struct ChangePage {
  // As of the read, so it can serve as phase 1 of the next round. If `upper` is below the request's
  // `end`, the anchors from `upper` on need a request of their own.
  ChangeLogStatus status;
  std::vector<ChangeRow> rows = {};  // ascending
  bool has_more = false;             // then `rows` is not empty: continue after its last row
};
// Appends a row to the `rows` of write_change_page().
void append_change_row(std::string& rows, const ChangeRow& row);
void write_change_page(const ChangeLogStatus& status, base::ByteView rows, bool has_more,
                       ResultWriter& out);
// The views point into `result`. nullopt if it has another shape, or if the rows do not ascend.
[[nodiscard]] std::optional<ChangePage> read_change_page(base::ByteView result);

// Converts a failure of one of these requests to an error: cursor_too_old, not_found (no stream),
// too_stale (not closed), clocks_differ or database_moves. nullopt for any other result.
[[nodiscard]] std::optional<base::Error> change_log_error_of(base::ByteView results);

}  // namespace ostraka::codec
