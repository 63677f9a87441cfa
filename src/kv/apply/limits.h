// Limits on what one operation or one log entry may read and write. Threads: none.
#pragma once

#include "kv/state/shard_state.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::kv {

// As in Redis (proto-max-bulk-len).
inline constexpr std::size_t kValueBytesMax = std::size_t{512} << 20;
// What one log entry may write into values by append, set_range, rename and copy; beyond: too_long.
inline constexpr std::size_t kEntryBytesMax = std::size_t{1} << 30;
// Elements of collections that one operation looks at or writes: what takes longer would hold up
// everything else.
inline constexpr std::uint64_t kElementsMax = 1'000'000;
// What one answer may have of them.
inline constexpr std::size_t kResultBytesMax = std::size_t{128} << 20;
// Bounds of one scan, one count, one random_key.
inline constexpr std::size_t kScanKeysMax = 1'000;
inline constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCountKeysMax = 100'000;
inline constexpr std::size_t kRandomStepsMax = 100;

// Whether the entry that is being applied may write a string of so many bytes, too.
[[nodiscard]] inline bool may_write(const ShardState& state, std::size_t bytes) {
  return bytes <= kValueBytesMax && state.buffer.pending.entry_bytes() + bytes <= kEntryBytesMax;
}

// As may_write(), for a value of `value_bytes` that grows by `more`; the sum cannot overflow.
[[nodiscard]] inline bool value_fits(const ShardState& state, std::size_t value_bytes,
                                     std::size_t more) {
  return value_bytes <= kValueBytesMax && more <= kValueBytesMax &&
         may_write(state, value_bytes + more);
}

}  // namespace ostraka::kv
