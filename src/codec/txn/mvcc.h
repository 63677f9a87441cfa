// MVCC timestamps, and the shards' replies about the old versions that they retain.
//
// The operations are as_of, mvcc_status, mvcc_rows, retain_history and choose_snapshot_timestamp
// (codec/command/op_code.h). Format: docs/formats/command.md. Protocol: docs/design/0018. Threads:
// pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// Microseconds since 1970 on a shard's hybrid logical clock: its log time, or a later timestamp
// that it has seen. Every write has a timestamp, and a transaction has the same one in all shards.
using Timestamp = std::int64_t;
inline constexpr Timestamp kTimestampsPerMs = 1000;
// For a transaction between shards whose clocks are too far apart and that retain no old versions.
inline constexpr Timestamp kUnorderedTimestamp = 1;
// A shard never adopts a timestamp further ahead than this, so one wrong clock cannot spread to all
// shards. It exceeds the time that a transaction may take from its first prepare to its commit.
inline constexpr Timestamp kTimestampSkewMax = 15'000 * kTimestampsPerMs;
// The longest retention, by policy or for a reader.
inline constexpr std::int64_t kRetentionMsMax = std::int64_t{30} * 24 * 3600 * 1000;

// The timestamp that covers all writes up to the end of this millisecond.
[[nodiscard]] constexpr Timestamp last_timestamp_of(std::int64_t ms) {
  return (ms * kTimestampsPerMs) + kTimestampsPerMs - 1;
}

// Flags of retain_history.
inline constexpr std::uint32_t kRetainByPolicy = 1;  // number = retention from now on; 0: none
inline constexpr std::uint32_t kRetainAnySkew = 2;   // closes a timestamp however far ahead it is
// choose_snapshot_timestamp: only extends the retention, and chooses no timestamp.
inline constexpr std::uint32_t kRetainRenewOnly = 4;
// commit: a prepared shard retains old versions, so the transaction must have a timestamp.
inline constexpr std::uint32_t kNeedsTimestamp = 8;

struct MvccStatus {
  std::string upper = {};    // where the next shard starts; empty for the last shard
  Timestamp now = 0;         // no write in the shard is later; earlier timestamps are closed
  Timestamp since = 0;       // the earliest readable timestamp; 0: no retention
  std::int64_t held_ms = 0;  // how much longer new versions are retained for readers
  std::int64_t retention_ms = 0;
};
void write_mvcc_status(const MvccStatus& status, ResultWriter& out);
// nullopt if the result has another shape.
[[nodiscard]] std::optional<MvccStatus> read_mvcc_status(base::ByteView result);

// In the order in which mvcc_rows returns them. The numbers are stored and are never reused.
enum class RowKind : std::uint8_t {
  record = 0,   // from the family `data`, as of the timestamp
  element = 1,  // from the family `history`, likewise
  // Old versions from the family `history`: the state before a write, independent of the timestamp.
  old_record = 2,
  old_element = 3,
  old_keyspaces = 4,  // in the meta shard: the generation that each database had
};

// One reply to mvcc_rows: a few hundred kilobytes, one larger row, or no rows. The rows of one kind
// ascend across all replies, even if shards split or merge.
struct MvccRows {
  RowKind kind = RowKind::record;
  base::ByteView rows = {};  // engine keys and values, each written by Writer::bytes()
  // `key` and `key2` of the next request. An empty cursor means the end.
  base::ByteView position = {};
  base::ByteView cursor = {};
};
void write_mvcc_rows(const MvccRows& rows, ResultWriter& out);
// The views point into `result`. nullopt if it has another shape.
[[nodiscard]] std::optional<MvccRows> read_mvcc_rows(base::ByteView result);

// The result of choose_snapshot_timestamp.
struct SnapshotTimestamp {
  Timestamp timestamp = 0;  // the same for all operations of the command; 0 with kRetainRenewOnly
  Timestamp since = 0;      // the earliest timestamp readable in all shards of the keyspace
};
void write_snapshot_timestamp(const SnapshotTimestamp& fixed, ResultWriter& out);
[[nodiscard]] std::optional<SnapshotTimestamp> read_snapshot_timestamp(base::ByteView result);

// Converts a failure of one of these operations to an error. nullopt for any other result.
[[nodiscard]] std::optional<base::Error> mvcc_error_of(base::ByteView results);

}  // namespace ostraka::codec
