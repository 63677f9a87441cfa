#include "codec/changes/change_log.h"

#include "codec/command/result_array.h"

#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::size_t kStatusValues = 7;
// A page is a status, the rows and the flag `has_more`.
constexpr std::size_t kPageValues = kStatusValues + 2;

void write_status_values(const ChangeLogStatus& status, ResultWriter& out) {
  out.bytes(status.upper);
  out.integer(status.now);
  out.integer(status.oldest_pending);
  out.integer(status.latest_change);
  out.integer(status.complete_after);
  out.integer(status.retention_ms);
  out.integer(status.setting_ms);
}

template <std::size_t count>
std::optional<ChangeLogStatus> status_in(const std::array<ResultValue, count>& values) {
  const auto is_number = [](const ResultValue& value) {
    return value.kind == ValueKind::integer && value.integer >= 0;
  };
  if (values[0].kind != ValueKind::bytes ||
      !std::all_of(values.begin() + 1, values.begin() + kStatusValues, is_number)) {
    return std::nullopt;
  }
  return ChangeLogStatus{.upper = std::string(values[0].bytes),
                         .now = values[1].integer,
                         .oldest_pending = values[2].integer,
                         .latest_change = values[3].integer,
                         .complete_after = values[4].integer,
                         .retention_ms = values[5].integer,
                         .setting_ms = values[6].integer};
}

void write_row_id(const ChangeRowId& id, base::Writer& out) {
  out.i64(id.timestamp);
  out.varint(id.epoch);
  out.bytes(id.anchor);
  out.varint(id.sequence);
}

ChangeRowId read_row_id(base::Reader& in) {
  return {.timestamp = in.i64(),
          .epoch = in.varint(),
          .anchor = std::string(in.bytes()),
          .sequence = in.varint()};
}

}  // namespace

void write_change_log_status(const ChangeLogStatus& status, ResultWriter& out) {
  out.array(kStatusValues);
  write_status_values(status, out);
}

std::optional<ChangeLogStatus> read_change_log_status(base::ByteView result) {
  const auto values = read_array<kStatusValues>(result);
  return values.has_value() ? status_in(*values) : std::nullopt;
}

Operation ReadChangesStep::encode(std::string& storage) const {
  storage.clear();
  base::Writer out(storage);
  write_row_id(after, out);
  return {.code = OpCode::read_changes,
          .keyspace = keyspace,
          .flags = static_cast<std::uint32_t>(rows),
          .number = until,
          .number2 = static_cast<std::int64_t>(std::min(page_bytes, kChangePageBytesMax)),
          .key = position,
          .key2 = end,
          .value = storage};
}

std::optional<ReadChangesStep> ReadChangesStep::decode(const Operation& step) {
  base::Reader in(step.value);
  ChangeRowId after = read_row_id(in);
  if (!in.finished()) {
    return std::nullopt;
  }
  constexpr auto kBytesMax = static_cast<std::int64_t>(kChangePageBytesMax);
  return ReadChangesStep{
      .keyspace = step.keyspace,
      .position = step.key,
      .end = step.key2,
      .after = std::move(after),
      .until = step.number,
      .page_bytes = static_cast<std::size_t>(std::clamp<std::int64_t>(step.number2, 1, kBytesMax)),
      .rows = step.flags == 0 ? LogRowKind::changes : LogRowKind::cells};
}

void append_change_row(std::string& rows, const ChangeRow& row) {
  base::Writer out(rows);
  write_row_id(row.id, out);
  out.u32(row.count);
  out.bytes(row.changes);
}

void write_change_page(const ChangeLogStatus& status, base::ByteView rows, bool has_more,
                       ResultWriter& out) {
  out.array(kPageValues);
  write_status_values(status, out);
  out.bytes(rows);
  out.integer(has_more ? 1 : 0);
}

std::optional<ChangePage> read_change_page(base::ByteView result) {
  const auto values = read_array<kPageValues>(result);
  std::optional<ChangeLogStatus> status = values.has_value() ? status_in(*values) : std::nullopt;
  if (!status.has_value() || (*values)[kStatusValues].kind != ValueKind::bytes) {
    return std::nullopt;
  }
  ChangePage page{.status = std::move(*status), .has_more = values->back().integer != 0};
  for (base::Reader in((*values)[kStatusValues].bytes); !in.finished();) {
    ChangeRow row{.id = read_row_id(in), .count = in.u32(), .changes = in.bytes()};
    if (!in.ok() || row.count == 0 || row.count > row.changes.size() ||
        (!page.rows.empty() && row.id <= page.rows.back().id)) {
      return std::nullopt;
    }
    page.rows.push_back(std::move(row));
  }
  if (page.has_more && page.rows.empty()) {
    return std::nullopt;  // the reader would repeat its request forever
  }
  return page;
}

std::optional<base::Error> change_log_error_of(base::ByteView results) {
  if (is_sole_failure(results, Failure::cursor_too_old)) {
    return base::Error{base::ErrorCode::cursor_too_old, {}};
  }
  if (is_sole_failure(results, Failure::no_change_stream)) {
    return base::Error{base::ErrorCode::not_found, "the keyspace has no change stream"};
  }
  if (is_sole_failure(results, Failure::fence_closed)) {
    return base::Error{base::ErrorCode::database_moves, {}};
  }
  return mvcc_error_of(results);
}

}  // namespace ostraka::codec
