// The client command that a write belongs to, when its op code does not identify it.
//
// Threads: pure functions.
#pragma once

#include "codec/command/operation.h"

#include <cstdint>

namespace ostraka::codec {

// Stored in `number2` of the operations listed in write_reason_of(). It has no effect on the state,
// and only selects the keyspace notification.
enum class WriteReason : std::uint8_t {
  itself = 0,
  part_of_another = 1,  // no notification of its own
  incrbyfloat = 2,
  hincrbyfloat = 3,
  restore = 4,
  sort = 5,
  geosearch = 6,
  georadius = 7,
};

[[nodiscard]] constexpr std::int64_t encode_write_reason(WriteReason reason) {
  return static_cast<std::int64_t>(reason);
}
[[nodiscard]] constexpr WriteReason write_reason_of(const Operation& operation) {
  const OpCode code = operation.code;
  const bool has_one = code == OpCode::set || code == OpCode::remove || code == OpCode::expire_at ||
                       code == OpCode::expire_in || code == OpCode::element_put ||
                       code == OpCode::list_push || code == OpCode::sorted_put ||
                       code == OpCode::field_put;
  return has_one && operation.number2 > 0 &&
                 operation.number2 <= encode_write_reason(WriteReason::georadius)
             ? static_cast<WriteReason>(operation.number2)
             : WriteReason::itself;
}

}  // namespace ostraka::codec
