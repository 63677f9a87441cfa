#include "storage/kv/multi_leader/cell_keys.h"

#include "codec/cluster/position.h"
#include "storage/kv/types/collection/packed.h"

namespace ostraka::kv {
namespace {

// Code that looks for the rows of a collection judges any record but a string by its first byte.
constexpr std::uint8_t kCellRecordFormat = 2;
constexpr std::uint8_t kUnloggedCellsFormat = 3;
static_assert(kCellRecordFormat > static_cast<std::uint8_t>(Form::spread));

}  // namespace

std::string first_position_of(std::uint32_t slot, CellKind kind) {
  std::string position{static_cast<char>(slot >> 8U), static_cast<char>(slot & 0xffU)};
  position.append(kCellPrefix);
  position.push_back(static_cast<char>(kind));
  return position;
}

std::string position_of(const CellKey& cell) {
  std::string position = first_position_of(codec::slot_of(cell.key), cell.kind);
  base::Writer(position).bytes(cell.key);
  return position.append(cell.name);
}

std::optional<CellKey> cell_key_at(base::ByteView position) {
  base::Reader in(position);
  in.raw(codec::kSlotBytes);
  const bool has_prefix = in.raw(kCellPrefix.size()) == kCellPrefix;
  const auto kind = static_cast<char>(in.u8());
  const base::ByteView key = in.bytes();
  if (!in.ok() || !has_prefix || kind < static_cast<char>(CellKind::head) ||
      kind >= static_cast<char>(CellKind::end)) {
    return std::nullopt;
  }
  return CellKey{.kind = static_cast<CellKind>(kind), .key = key, .name = in.rest()};
}

std::string member_name(codec::DataType type, base::ByteView member) {
  return std::string(1, static_cast<char>(type)).append(member);
}

std::optional<codec::DataType> type_of_cell(base::ByteView name) {
  if (name.empty()) {
    return codec::DataType::string;
  }
  for (const codec::DataType type :
       {codec::DataType::hash, codec::DataType::set, codec::DataType::sorted_set}) {
    if (name.front() == static_cast<char>(type)) {
      return type;
    }
  }
  return std::nullopt;
}

void encode_cell_record(const CellRecord& record, std::string& out) {
  out.clear();
  base::Writer writer(out);
  writer.u8(record.has_unlogged_cells ? kUnloggedCellsFormat : kCellRecordFormat);
  writer.i64(record.changed_at);
  for (const std::uint64_t count : record.counts.with_value) {
    writer.varint(count);
  }
  writer.varint(record.counts.conflicts);
  writer.raw(record.state);
}

base::Result<CellRecord> decode_cell_record(base::ByteView value) {
  base::Reader in(value);
  const std::uint8_t format = in.u8();
  if (format != kCellRecordFormat && format != kUnloggedCellsFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "record of a cell");
  }
  CellRecord record{.changed_at = in.i64(), .has_unlogged_cells = format == kUnloggedCellsFormat};
  for (std::uint64_t& count : record.counts.with_value) {
    count = in.varint();
  }
  record.counts.conflicts = in.varint();
  record.state = in.rest();
  if (!in.ok()) {
    return base::fail(base::ErrorCode::corruption, "record of a cell");
  }
  return record;
}

}  // namespace ostraka::kv
