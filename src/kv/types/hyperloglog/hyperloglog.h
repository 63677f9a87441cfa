// The value of a HyperLogLog: a string, byte for byte as Redis 7.0 reads and writes it. Of 16 bytes
// in front the last eight are an estimate that Redis keeps; here it is always out of date.
//
// Either dense, with six bits for each register, or sparse, as runs of equal ones. A sparse one
// becomes dense for good when it would have more than 3,000 bytes, or a rank above 32.
// Threads: pure functions.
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

// Judged by the first bytes and the length.
[[nodiscard]] bool is_hyperloglog(base::ByteView value);
// All below require that.
[[nodiscard]] bool is_dense(base::ByteView value);
// Raises ranks to those of the value. False: it is damaged.
[[nodiscard]] bool merge_hll_registers(base::ByteView value, HllRegisters& ranks);
// Writes them in place of those that the value has; an empty string becomes a value.
void write_hll_registers(const HllRegisters& ranks, bool dense, std::string& value);
// Whether any register was raised; nothing: the value is damaged, and as it was.
[[nodiscard]] std::optional<bool> apply_hll_updates(std::string& value, base::ByteView marks);

}  // namespace ostraka::kv
