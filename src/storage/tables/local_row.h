// A row that is in the node's storage engine because no table has it yet.
//
// Its value ends with the version of the log entry that wrote it, or a later one, and with whether
// it is a tombstone. The row can be dropped once the tables have that version.
// Format: docs/formats/tables.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::tables {

struct LocalRow {
  base::ByteView value = {};
  std::uint64_t version = 0;
  bool is_tombstone = false;
};

// Writes into `out`, which is cleared.
inline void encode_local_row(const LocalRow& row, std::string& out) {
  out = row.value;
  base::Writer(out).u64((row.version << 1U) | (row.is_tombstone ? 1U : 0U));
}

// Errors: corruption.
[[nodiscard]] inline base::Result<LocalRow> decode_local_row(base::ByteView stored) {
  constexpr std::size_t kRowTrailerBytes = 8;
  if (stored.size() < kRowTrailerBytes) {
    return base::fail(base::ErrorCode::corruption, "row of a shard with shared storage");
  }
  const std::size_t value_bytes = stored.size() - kRowTrailerBytes;
  const std::uint64_t trailer = base::Reader(stored.substr(value_bytes)).u64();
  return LocalRow{.value = stored.substr(0, value_bytes),
                  .version = trailer >> 1U,
                  .is_tombstone = (trailer & 1U) != 0};
}

}  // namespace ostraka::tables
