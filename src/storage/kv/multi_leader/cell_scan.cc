#include "storage/kv/multi_leader/cell_scan.h"

#include "codec/cluster/position.h"
#include "codec/multi_leader/steps.h"
#include "storage/kv/change_log/change_log_operations.h"
#include "storage/kv/multi_leader/cell_keys.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/types/string/string_form.h"

#include <optional>
#include <string>

namespace ostraka::kv {
namespace {

using Mode = codec::ScanCellsStep::Mode;

// Clients wait while a page is built.
constexpr std::size_t kCellPageSteps = 1024;
constexpr std::size_t kCellPageBytes = std::size_t{256} << 10;

std::uint32_t slot_at(base::ByteView position) {
  const auto byte_at = [position](std::size_t i) -> std::uint32_t {
    return i < position.size() ? static_cast<unsigned char>(position[i]) : 0U;
  };
  return (byte_at(0) << 8U) | byte_at(1);
}

base::Status add_to_page(const Cursor& cursor, const codec::ScanCellsStep& step,
                         codec::CellPage& page) {
  LiveRecord live;
  OSTRAKA_TRY(cursor.read(live));
  if (live.type != kCellRecordType) {
    return {};  // the cursor has stopped among the engine's tombstones
  }
  const std::optional<CellKey> cell = cell_key_at(cursor.position());
  if (!cell.has_value()) {
    return base::fail(base::ErrorCode::corruption, "key of a cell");
  }
  OSTRAKA_ASSIGN(const CellRecord record, decode_cell_record(live.value));
  if (step.mode == Mode::copy) {
    if (!record.state.empty()) {
      codec::append_cell(page.cells, {.key = cell->key, .name = cell->name, .state = record.state});
    }
  } else if (cell->kind == CellKind::conflict) {
    ++page.conflicted_keys;
  } else {
    ++page.tombstones;
    if (record.changed_at <= step.horizon) {
      codec::append_cell(page.cells, {.key = cell->key, .name = cell->name});
    }
  }
  return {};
}

// Seeks past the other records of each slot, so the cost of finding the tombstones does not grow
// with the number of keys.
base::Status fill_page(ShardState& state, const codec::ScanCellsStep& step, codec::CellPage& page) {
  const CellKind first = step.mode == Mode::copy ? CellKind::head : CellKind::conflict;
  const CellKind end = step.mode == Mode::copy ? CellKind::end : CellKind::member;
  Cursor cursor(state);
  cursor.seek_forward(step.keyspace, step.position, {}, Cursor::TombstoneRuns::shown);
  for (std::size_t steps = 0; cursor.valid(); ++steps) {
    const base::ByteView position = cursor.position();
    const std::uint32_t slot = slot_at(position);
    if (steps == kCellPageSteps || page.cells.size() >= kCellPageBytes) {
      page.next = position;
      break;
    }
    if (position < first_position_of(slot, first)) {
      cursor.skip_to(step.keyspace, first_position_of(slot, first));
    } else if (position < first_position_of(slot, end)) {
      OSTRAKA_TRY(add_to_page(cursor, step, page));
      cursor.advance();
    } else if (slot + 1 < codec::kSlots) {
      cursor.skip_to(step.keyspace, first_position_of(slot + 1, first));
    } else {
      break;
    }
  }
  return cursor.status();
}

}  // namespace

base::Status answer_scan_cells(ShardState& state, const codec::Operation& operation,
                               codec::ResultWriter& out) {
  const std::optional<codec::ScanCellsStep> step = codec::ScanCellsStep::decode(operation);
  const ChangeStreamState* const stream = state.change_log.find(operation.keyspace);
  // In a log entry, the page would differ between replicas.
  if (!step.has_value() || stream == nullptr || !state.is_reading()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  const codec::ChangeLogStatus status = change_log_status_of(state, operation.keyspace);
  codec::CellPage page{.next = status.upper,
                       .now = status.now,
                       .resolved = status.resolved(),
                       .complete_after = status.complete_after,
                       .latest_change = status.latest_change,
                       .intact_since = stream->intact_since};
  if (step->mode != Mode::status) {
    OSTRAKA_TRY(fill_page(state, *step, page));
  }
  codec::write_cell_page(page, out);
  return {};
}

}  // namespace ostraka::kv
