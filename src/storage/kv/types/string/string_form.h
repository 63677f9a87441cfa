// The two stored forms of a string. A plain string is the value of its key's record. A chunked
// string is a record with a length, and rows that hold the bytes (chunked_string.h).
//
// The sizes are part of the replicated semantics: an entry must produce the same records on every
// replica. Design: docs/design/0042. Threads: pure functions.
#pragma once

#include "codec/types/collection.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::kv {

// The record type of a chunked string. Every lower record type is a codec::DataType.
inline constexpr std::uint8_t kChunkedStringType = 8;
// The type of the hidden records of a multi-leader keyspace (multi_leader/cell_keys.h).
inline constexpr std::uint8_t kCellRecordType = 9;

inline constexpr std::size_t kStringChunkBytes = 4096;
// An edit in place that leaves a longer string makes it chunked. Every chunked string is longer,
// and every valid HyperLogLog is shorter (at most 32,784 bytes).
inline constexpr std::size_t kEditedPlainBytesMax = 9 * kStringChunkBytes;
// A longer string is chunked also when it is written whole. Up to here, one record is cheaper.
inline constexpr std::size_t kWrittenPlainBytesMax = std::size_t{1} << 20;

// The type that clients see.
[[nodiscard]] constexpr codec::DataType data_type_of(std::uint8_t record_type) {
  return record_type == kChunkedStringType ? codec::DataType::string
                                           : static_cast<codec::DataType>(record_type);
}

[[nodiscard]] constexpr bool is_string(std::uint8_t record_type) {
  return record_type == 0 || record_type == kChunkedStringType;
}

}  // namespace ostraka::kv
