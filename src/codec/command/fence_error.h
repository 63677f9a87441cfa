// Converts the refusal of a command by a migration fence, a standby fence or a full cache into an
// error, and marks the operations that a standby fence must treat as writes.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>

namespace ostraka::codec {

// The `number2` of an element_count for clients that wait to pop. A standby fence refuses it like
// the pop itself.
inline constexpr std::int64_t kCountBeforePop = 1;
// A flag of `lock`: a client holds the lock for as long as it likes. A standby fence refuses it,
// because it would stall replication.
inline constexpr std::uint32_t kLockHeldByClient = 2;

// database_moves, read_only, loading or out_of_memory; nullopt for any other results.
[[nodiscard]] inline std::optional<base::ErrorCode> fence_error_of(base::ByteView results) {
  if (results.empty() || results.front() != static_cast<char>(ValueKind::failure)) [[likely]] {
    return std::nullopt;
  }
  if (is_sole_failure(results, Failure::fence_closed)) {
    return base::ErrorCode::database_moves;
  }
  if (is_sole_failure(results, Failure::read_only)) {
    return base::ErrorCode::read_only;
  }
  if (is_sole_failure(results, Failure::loading)) {
    return base::ErrorCode::loading;
  }
  if (is_sole_failure(results, Failure::out_of_memory)) {
    return base::ErrorCode::out_of_memory;
  }
  return std::nullopt;
}

}  // namespace ostraka::codec
