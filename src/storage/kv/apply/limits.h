// Limits on what one operation or one log entry may read and write. Threads: none.
#pragma once

#include "codec/types/long_string.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::kv {

inline constexpr std::size_t kValueBytesMax = codec::kStringBytesMax;
// Bytes that one log entry may write by append, set_range, rename and copy; above this: too_long.
inline constexpr std::size_t kEntryBytesMax = std::size_t{1} << 30;
// Collection elements that one operation may read or write. More would block the reactor too long.
inline constexpr std::uint64_t kElementsMax = 1'000'000;
// Bytes of elements in one result.
inline constexpr std::size_t kResultBytesMax = std::size_t{128} << 20;
// Limits on one scan, count or random_key operation.
inline constexpr std::size_t kScanKeysMax = 1'000;
inline constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCountKeysMax = 100'000;
inline constexpr std::size_t kRandomStepsMax = 100;

// Whether the current entry may write one more string of this size.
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
