#include "codec/txn/mvcc.h"

#include "codec/command/result_array.h"

namespace ostraka::codec {

void write_mvcc_status(const MvccStatus& status, ResultWriter& out) {
  out.array(5);
  out.bytes(status.upper);
  out.integer(status.now);
  out.integer(status.since);
  out.integer(status.held_ms);
  out.integer(status.retention_ms);
}

std::optional<MvccStatus> read_mvcc_status(base::ByteView result) {
  const auto parts = read_array<5>(result);
  if (!parts.has_value()) {
    return std::nullopt;
  }
  const auto& [upper, now, since, held, policy] = *parts;
  return MvccStatus{.upper = std::string(upper.bytes),
                    .now = now.integer,
                    .since = since.integer,
                    .held_ms = held.integer,
                    .retention_ms = policy.integer};
}

void write_mvcc_rows(const MvccRows& rows, ResultWriter& out) {
  out.array(4);
  out.integer(static_cast<std::int64_t>(rows.kind));
  out.bytes(rows.rows);
  out.bytes(rows.position);
  out.bytes(rows.cursor);
}

std::optional<MvccRows> read_mvcc_rows(base::ByteView result) {
  const auto parts = read_array<4>(result);
  if (!parts.has_value()) {
    return std::nullopt;
  }
  const auto& [kind, rows, position, cursor] = *parts;
  if (kind.integer < 0 || kind.integer > static_cast<std::int64_t>(RowKind::old_keyspaces)) {
    return std::nullopt;
  }
  return MvccRows{.kind = static_cast<RowKind>(kind.integer),
                  .rows = rows.bytes,
                  .position = position.bytes,
                  .cursor = cursor.bytes};
}

void write_snapshot_timestamp(const SnapshotTimestamp& fixed, ResultWriter& out) {
  out.array(2);
  out.integer(fixed.timestamp);
  out.integer(fixed.since);
}

std::optional<SnapshotTimestamp> read_snapshot_timestamp(base::ByteView result) {
  const auto parts = read_array<2>(result);
  if (!parts.has_value()) {
    return std::nullopt;
  }
  return SnapshotTimestamp{.timestamp = (*parts)[0].integer, .since = (*parts)[1].integer};
}

std::optional<base::Error> mvcc_error_of(base::ByteView results) {
  if (is_sole_failure(results, Failure::past_is_gone)) {
    return base::Error{base::ErrorCode::past_is_gone, {}};
  }
  if (is_sole_failure(results, Failure::clocks_differ)) {
    return base::Error{base::ErrorCode::clocks_differ, {}};
  }
  if (is_sole_failure(results, Failure::not_closed)) {
    return base::Error{base::ErrorCode::too_stale, "a shard has not reached that moment"};
  }
  return std::nullopt;
}

}  // namespace ostraka::codec
