#include "codec/multi_leader/steps.h"

namespace ostraka::codec {

void append_cell(std::string& cells, const NamedCell& cell) {
  base::Writer out(cells);
  out.bytes(cell.key);
  out.bytes(cell.name);
  out.bytes(cell.state);
  out.bytes(cell.source);
}

std::optional<std::vector<NamedCell>> decode_cells(base::ByteView cells) {
  std::vector<NamedCell> decoded;
  base::Reader in(cells);
  while (in.ok() && in.remaining() > 0) {
    decoded.push_back(
        {.key = in.bytes(), .name = in.bytes(), .state = in.bytes(), .source = in.bytes()});
  }
  return in.ok() ? std::optional(std::move(decoded)) : std::nullopt;
}

std::optional<ScanCellsStep> ScanCellsStep::decode(const Operation& step) {
  if (step.flags > static_cast<std::uint32_t>(Mode::garbage)) {
    return std::nullopt;
  }
  return ScanCellsStep{.keyspace = step.keyspace,
                       .position = step.key,
                       .mode = static_cast<Mode>(step.flags),
                       .horizon = step.number};
}

void write_cell_page(const CellPage& page, ResultWriter& out) {
  std::string bytes;
  base::Writer writer(bytes);
  writer.bytes(page.next);
  writer.i64(page.now);
  writer.i64(page.resolved);
  writer.i64(page.complete_after);
  writer.i64(page.latest_change);
  writer.i64(page.intact_since);
  writer.varint(page.tombstones);
  writer.varint(page.conflicted_keys);
  writer.bytes(page.cells);
  out.bytes(bytes);
}

std::optional<CellPage> read_cell_page(base::ByteView result) {
  ResultValue value;
  if (!ResultReader(result).take(value) || value.kind != ValueKind::bytes) {
    return std::nullopt;
  }
  base::Reader in(value.bytes);
  CellPage page{.next = std::string(in.bytes()),
                .now = in.i64(),
                .resolved = in.i64(),
                .complete_after = in.i64(),
                .latest_change = in.i64(),
                .intact_since = in.i64(),
                .tombstones = in.varint(),
                .conflicted_keys = in.varint(),
                .cells = std::string(in.bytes())};
  return in.finished() ? std::optional(std::move(page)) : std::nullopt;
}

}  // namespace ostraka::codec
