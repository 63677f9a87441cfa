// A block of a backup file: rows in ascending key order, compressed and checksummed together.
// Format: docs/formats/backup.md.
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
  std::optional<base::ByteView> value;  // none: a tombstone for a row of an earlier point
};

// Has at least one row.
struct Block {
  std::string bytes;
  std::vector<Row> rows;  // views into the block's bytes
};

// Large enough for the largest value after other rows.
inline constexpr std::size_t kBlockBytesMax = std::size_t{1} << 30;

// The checksum seed of a file. It makes a renamed file, or a file of another point, fail its
// checks.
[[nodiscard]] constexpr std::uint64_t seed_of(codec::Timestamp timestamp, std::uint32_t file) {
  return static_cast<std::uint64_t>(timestamp) ^ (std::uint64_t{file} << 32U);
}

void append_row(std::string& rows, const Row& row);
// `rows` is the output of append_row(), at most kBlockBytesMax bytes.
[[nodiscard]] std::string encode_block(base::ByteView rows, std::uint64_t seed);
// Returns null if the block is damaged.
[[nodiscard]] std::shared_ptr<const Block> decode_block(base::ByteView encoded, std::uint64_t seed);

}  // namespace ostraka::backup
