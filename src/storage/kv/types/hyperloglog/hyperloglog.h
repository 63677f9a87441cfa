// The HyperLogLog encoding: a string that is byte-compatible with Redis 7.0. The last eight bytes
// of the 16-byte header are Redis' cached cardinality, which is always marked stale here.
//
// A value is either dense (six bits per register) or sparse (run-length encoded). A sparse value
// becomes dense permanently above 3,000 bytes or with a rank above 32. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/hyperloglog.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

using HllRegisters = std::array<std::uint8_t, codec::kHllRegisters>;

inline constexpr std::size_t kHllBytesMax = 16 + codec::kHllRegisters * 6 / 8;

// Checks only the header and the length.
[[nodiscard]] bool is_hyperloglog(base::ByteView value);
// The functions below require is_hyperloglog().
[[nodiscard]] bool is_dense(base::ByteView value);
// Raises each of `ranks` to the value's register. Returns false if the value is corrupt.
[[nodiscard]] bool merge_hll_registers(base::ByteView value, HllRegisters& ranks);
// Replaces the value's registers. An empty string is initialized first.
void write_hll_registers(const HllRegisters& ranks, bool dense, std::string& value);
// Returns whether any register was raised; none if the value is corrupt, which leaves it unchanged.
[[nodiscard]] std::optional<bool> apply_hll_updates(std::string& value, base::ByteView marks);

}  // namespace ostraka::kv
