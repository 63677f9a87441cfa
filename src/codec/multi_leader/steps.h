// The operations with which the sites of a multi-leader keyspace exchange its replicated state.
//
// A *cell* (storage/crdt/cell.h) is the state of one string or of one member of a collection. Here
// it is opaque. All operations need model::kClusterVersionMultiLeader. The conventions are those of
// codec/txn/steps.h. Format: docs/formats/multi_leader.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// In place of a DataType, it makes a scan return the keys that have a conflict.
inline constexpr std::int64_t kScanConflicts = 100;

// The views point into the encoded cells or into the caller's memory.
struct NamedCell {
  base::ByteView key = {};
  // Empty for the key's head, which has its string and its TTL. Otherwise the DataType as one byte,
  // followed by the member.
  base::ByteView name = {};
  base::ByteView state = {};
  base::ByteView source = {};  // the site that sent exactly this state, and so does not need it
  friend bool operator==(const NamedCell&, const NamedCell&) = default;
};

void append_cell(std::string& cells, const NamedCell& cell);
// nullopt if the sequence is malformed.
[[nodiscard]] std::optional<std::vector<NamedCell>> decode_cells(base::ByteView cells);

// A read of one page of the shard that holds `position`. Reply: a CellPage.
struct ScanCellsStep {
  enum class Mode : std::uint8_t {
    status = 0,   // no cells; the page covers the whole shard
    copy = 1,     // all cells; a key's head precedes its members
    garbage = 2,  // the tombstones that were last changed at or before `horizon`, without states
  };

  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  Mode mode = Mode::status;
  Timestamp horizon = 0;

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::scan_cells,
            .keyspace = keyspace,
            .flags = static_cast<std::uint32_t>(mode),
            .number = horizon,
            .key = position};
  }
  // nullopt for an unknown mode.
  [[nodiscard]] static std::optional<ScanCellsStep> decode(const Operation& step);
};

struct CellPage {
  std::string next = {};  // the position of the next page; empty: the end of the keyspace
  // These four are as in ChangeLogStatus.
  Timestamp now = 0;
  Timestamp resolved = 0;
  Timestamp complete_after = 0;
  Timestamp latest_change = 0;
  // When the shard's keys were created or last went through an unsafe recovery.
  Timestamp intact_since = 0;
  // In the mode `garbage`, within the page:
  std::uint64_t tombstones = 0;
  std::uint64_t conflicted_keys = 0;
  std::string cells = {};
};
void write_cell_page(const CellPage& page, ResultWriter& out);
// nullopt if the result has another shape.
[[nodiscard]] std::optional<CellPage> read_cell_page(base::ByteView result);

// A write that merges cells of one key from the site `source`, and updates the visible key. It is
// idempotent. Reply: [the number of new conflicts, the shard's clock].
//
// From model::kClusterVersionSiteExpiry on, earlier tallies of a cell may directly precede it under
// the same name. They tell which increments were made before an expiry.
struct MergeCellsStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  base::ByteView source = {};
  base::ByteView cells = {};  // without keys; the head, if there is one, is first

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::merge_cells,
            .keyspace = keyspace,
            .key = key,
            .key2 = source,
            .value = cells};
  }
};

// A write that removes those of the named cells of one key that are still tombstones and were last
// changed at or before `horizon`. Reply: ok.
struct CollectCellsStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  Timestamp horizon = 0;
  base::ByteView names = {};  // a list (codec/types/collection.h)

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::collect_cells,
            .keyspace = keyspace,
            .number = horizon,
            .key = key,
            .value = names};
  }
};

// A write that drops the shard's log up to `horizon`, except for what its change stream retains.
// Reply: a ChangeLogStatus.
struct TrimCellLogStep {
  static constexpr std::uint32_t kFlag = 2;
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  Timestamp horizon = 0;

  // It shares its op code with RetainChangesStep.
  [[nodiscard]] static bool matches(const Operation& step) {
    return step.code == OpCode::retain_changes && (step.flags & kFlag) != 0;
  }
  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::retain_changes,
            .keyspace = keyspace,
            .flags = kFlag,
            .number = horizon,
            .key = position};
  }
};

}  // namespace ostraka::codec
