#include "storage/etcd/internal/layout.h"

#include "base/assert.h"

namespace ostraka::etcd {
namespace {

// The version of all rows except the auth rows.
constexpr std::uint8_t kLayoutVersion = 1;
constexpr std::size_t kRecordFieldsBytesUsual = 32;
constexpr std::size_t kHeaderBytesUsual = 96;

// Calls `visit` for each field, in the stored order.
void visit_fields(auto& header, auto visit) {
  visit(header.revision);
  visit(header.compacted);
  visit(header.generation);
  visit(header.compact_after_ms);
  visit(header.first_revision);
  visit(header.oldest_change_ms);
  visit(header.last_deletion);
  visit(header.collected.revision);
  visit(header.collected.sequence);
  visit(header.key_count);
  visit(header.live_bytes);
  visit(header.history_bytes);
  visit(header.lease_count);
  visit(header.lease_clock_ms);
  visit(header.advanced_at_ms);
  visit(header.next_deadline_ms);
  visit(header.is_loading);
  visit(header.has_loaded_auth);
  visit(header.loaded_revision);
  visit(header.load_id);
  visit(header.may_have_users);
  visit(header.is_recovered);
}

}  // namespace

std::string row_key(RowKind kind, base::ByteView rest) {
  std::string key;
  key.reserve(1 + rest.size());
  key.push_back(static_cast<char>(kind));
  key.append(rest);
  return key;
}

std::string row_end(RowKind kind) { return {static_cast<char>(static_cast<char>(kind) + 1)}; }

void append_ordered(std::string& out, std::uint64_t number, int bytes) {
  for (int i = bytes - 1; i >= 0; --i) {
    out.push_back(static_cast<char>(number >> (8 * i)));
  }
}

std::uint64_t read_ordered(base::ByteView bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) {
    number = (number << 8) | static_cast<unsigned char>(byte);
  }
  return number;
}

std::unexpected<base::Error> corrupt_row(const char* what) {
  return base::fail(base::ErrorCode::corruption, std::string("etcd store: ") + what);
}

base::Status scan_rows(Rows& rows, base::ByteView lower, base::ByteView upper, VisitRow visit) {
  base::Result<bool> goes_on = true;
  OSTRAKA_TRY(
      rows.scan(lower, upper, Direction::forward, [&](base::ByteView key, base::ByteView value) {
        goes_on = visit(key, value);
        return goes_on.value_or(false);
      }));
  OSTRAKA_TRY(goes_on);
  return {};
}

base::Status scan_keys(Rows& rows, RowKind kind, KeyRange range, VisitRow visit) {
  OSTRAKA_ASSERT(!range.is_single(), "a single key needs no scan");
  return scan_rows(
      rows, row_key(kind, range.key),
      range.is_open() ? row_end(kind) : row_key(kind, range.range_end),
      [&visit](base::ByteView row, base::ByteView value) { return visit(row.substr(1), value); });
}

std::string encode_record(const Record& record) {
  std::string encoded;
  encoded.reserve(kRecordFieldsBytesUsual + record.value.size());
  base::Writer out(encoded);
  out.varint(static_cast<std::uint64_t>(record.create_revision));
  out.varint(static_cast<std::uint64_t>(record.written.revision));
  out.varint(record.written.sequence);
  out.varint(static_cast<std::uint64_t>(record.version));
  out.varint(static_cast<std::uint64_t>(record.lease));
  out.raw(record.value);
  return encoded;
}

base::Result<Record> decode_record(base::ByteView encoded) {
  base::Reader in(encoded);
  Record record;
  record.create_revision = static_cast<std::int64_t>(in.varint());
  record.written.revision = static_cast<std::int64_t>(in.varint());
  record.written.sequence = static_cast<std::uint32_t>(in.varint());
  record.version = static_cast<std::int64_t>(in.varint());
  record.lease = static_cast<std::int64_t>(in.varint());
  record.value = in.rest();
  if (!in.ok()) {
    return corrupt_row("a key's record");
  }
  return record;
}

KeyValue key_value_of(base::ByteView key, const Record& record) {
  return {.key = std::string(key),
          .create_revision = record.create_revision,
          .mod_revision = record.written.revision,
          .version = record.version,
          .value = std::string(record.value),
          .lease = record.lease};
}

std::string encode_header(const Header& header) {
  std::string encoded;
  encoded.reserve(kHeaderBytesUsual);
  base::Writer out(encoded);
  out.u8(kLayoutVersion);
  visit_fields(header, [&out](auto field) { out.varint(static_cast<std::uint64_t>(field)); });
  return encoded;
}

base::Result<Header> decode_header(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kLayoutVersion) {
    return base::fail(base::ErrorCode::format_unknown, "etcd store: the version of the rows");
  }
  Header header;
  visit_fields(header, [&in]<typename T>(T& field) { field = static_cast<T>(in.varint()); });
  if (!in.finished() || header.revision < 1 || header.compacted > header.revision ||
      header.lease_clock_ms < 0) {
    return corrupt_row("the header row");
  }
  return header;
}

}  // namespace ostraka::etcd
