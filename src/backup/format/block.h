// Rows in rising order, compressed and checksummed together. Format: docs/formats/backup.md.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/txn/mvcc.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::backup {

struct Row {
  base::ByteView key;
  std::optional<base::ByteView> value;  // none: the row of an earlier point is gone
};

// Has at least one row.
struct Block {
  std::string bytes;
  std::vector<Row> rows;  // point into them
};

// Room for the largest value, behind other rows.
inline constexpr std::size_t kBlockBytesMax = std::size_t{1} << 30;

// Of the checksums in a file, so that it does not pass for one of another name or point.
[[nodiscard]] constexpr std::uint64_t seed_of(codec::Timestamp timestamp, std::uint32_t file) {
  return static_cast<std::uint64_t>(timestamp) ^ (std::uint64_t{file} << 32U);
}

void append_row(std::string& rows, const Row& row);
// Of what append_row() has made: at most kBlockBytesMax.
[[nodiscard]] std::string encode_block(base::ByteView rows, std::uint64_t seed);
// Null: it is damaged.
[[nodiscard]] std::shared_ptr<const Block> decode_block(base::ByteView encoded, std::uint64_t seed);

}  // namespace ostraka::backup
