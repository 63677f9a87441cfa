// Carries the error of an object store through a shard's log to the client.
//
// A session's commands cannot be refused singly, because its serials must have no gaps. The leader
// therefore proposes a command that only fails in place of one that cannot be executed.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <optional>
#include <string>

namespace ostraka::codec {

[[nodiscard]] constexpr bool is_store_error(base::ErrorCode code) {
  return code == base::ErrorCode::store_unavailable || code == base::ErrorCode::object_damaged;
}

// Requires is_store_error().
[[nodiscard]] inline std::string store_failure_command(const base::Error& error) {
  CommandBuilder command;
  command.add({.code = OpCode::store_failure,
               .flags = error.code == base::ErrorCode::object_damaged ? 1U : 0U,
               .value = error.context});
  return command.take();
}

inline void answer_store_failure(const Operation& operation, ResultWriter& out) {
  out.failure(operation.flags != 0 ? Failure::object_damaged : Failure::store_unavailable,
              operation.value);
}

// Unlike an error number, these results keep the text that names the object. Requires
// is_store_error().
[[nodiscard]] inline std::string store_failure_results(const base::Error& error) {
  const bool is_damage = error.code == base::ErrorCode::object_damaged;
  std::string results;
  ResultWriter(results).failure(is_damage ? Failure::object_damaged : Failure::store_unavailable,
                                error.context);
  return results;
}

// None for any other results.
[[nodiscard]] inline std::optional<base::Error> store_error_of(base::ByteView results) {
  const bool is_damage = is_sole_failure(results, Failure::object_damaged);
  if (!is_damage && !is_sole_failure(results, Failure::store_unavailable)) [[likely]] {
    return std::nullopt;
  }
  return base::Error{
      is_damage ? base::ErrorCode::object_damaged : base::ErrorCode::store_unavailable,
      std::string(sole_failure(results).value_or(ResultValue()).bytes)};
}

}  // namespace ostraka::codec
