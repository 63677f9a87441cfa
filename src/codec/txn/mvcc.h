// Moments, and what shards say of the past that they keep.
//
// The operations are as_of, mvcc_status, mvcc_rows, retain_history and choose_snapshot_timestamp
// (op_code.h). Formats: docs/formats/command.md; the protocol: docs/design/0018-the-past.md.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// Microseconds since 1970 by the hybrid clock of a shard: its log time, or more where it has heard
// of a later moment. Every write has one; those of a transaction have the same in all shards.
using Timestamp = std::int64_t;
inline constexpr Timestamp kTimestampsPerMs = 1000;
// Of a transaction between shards whose clocks are too far apart, and that keep no past.
inline constexpr Timestamp kUnorderedTimestamp = 1;
// No shard takes over a moment that is further ahead of its own: one wrong clock would spread to
// all of them. Longer than a transaction may take from its first stage to its commit.
inline constexpr Timestamp kTimestampSkewMax = 15'000 * kTimestampsPerMs;
// For how long a past may be kept, by policy or for a reader.
inline constexpr std::int64_t kRetentionMsMax = std::int64_t{30} * 24 * 3600 * 1000;

// All that was written up to the end of this millisecond.
[[nodiscard]] constexpr Timestamp last_timestamp_of(std::int64_t ms) {
  return (ms * kTimestampsPerMs) + kTimestampsPerMs - 1;
}

// retain_history
inline constexpr std::uint32_t kRetainByPolicy =
    1;  // number = for how long from now on; 0: not at all
inline constexpr std::uint32_t kRetainAnySkew = 2;  // closes a moment however far it is ahead
// choose_snapshot_timestamp: no moment is fixed, what is kept is only kept for longer.
inline constexpr std::uint32_t kRetainRenewOnly = 4;
// commit: a shard that has staged keeps its past, so the transaction must have a moment.
inline constexpr std::uint32_t kNeedsTimestamp = 8;

struct MvccStatus {
  std::string upper = {};    // position at which the next shard begins; empty: there is none
  Timestamp now = 0;         // no write here has a later one; earlier ones are closed
  Timestamp since = 0;       // the earliest that can be read; 0: no past is kept
  std::int64_t held_ms = 0;  // for how much longer all from now on is kept for readers
  std::int64_t retention_ms = 0;
};
void write_mvcc_status(const MvccStatus& status, ResultWriter& out);
// None when the result is something else.
[[nodiscard]] std::optional<MvccStatus> read_mvcc_status(base::ByteView result);

// In the order in which mvcc_rows gives them. Numbers are stored: never re-used.
enum class RowKind : std::uint8_t {
  record = 0,   // of the family `data`, as it was at the moment
  element = 1,  // of the family `history`, the same
  // Of the family `history`, and the same whatever the moment: what was there before a write.
  old_record = 2,
  old_element = 3,
  old_keyspaces = 4,  // of the home shard: which generation each database had
};

// One answer of mvcc_rows: some hundred kilobytes, or one larger row, or none. Rows of one kind
// rise over all answers, whatever becomes of the shards.
struct MvccRows {
  RowKind kind = RowKind::record;
  base::ByteView rows = {};  // key and value as the engine has them, each by Writer::bytes()
  // `key` and `key2` of the next question; an empty cursor: that was all.
  base::ByteView position = {};
  base::ByteView cursor = {};
};
void write_mvcc_rows(const MvccRows& rows, ResultWriter& out);
// Views point into `result`. None when it is something else.
[[nodiscard]] std::optional<MvccRows> read_mvcc_rows(base::ByteView result);

// The answer of choose_snapshot_timestamp.
struct SnapshotTimestamp {
  Timestamp timestamp = 0;  // the same for all operations of the command; 0 with kRetainRenewOnly
  Timestamp since = 0;      // from here on all shards of the keyspace can be read
};
void write_snapshot_timestamp(const SnapshotTimestamp& fixed, ResultWriter& out);
[[nodiscard]] std::optional<SnapshotTimestamp> read_snapshot_timestamp(base::ByteView result);

// What a failure of one of these operations means to whoever asked. None: it is none of theirs.
[[nodiscard]] std::optional<base::Error> mvcc_error_of(base::ByteView results);

}  // namespace ostraka::codec
