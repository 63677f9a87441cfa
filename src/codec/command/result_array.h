// Reads a result that is an array with a known number of scalar values.
//
// Threads: a pure function.
#pragma once

#include "base/bytes.h"
#include "codec/command/result_value.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::codec {

// The views point into `result`. nullopt if it has another shape.
template <std::size_t count>
[[nodiscard]] std::optional<std::array<ResultValue, count>> read_array(base::ByteView result) {
  ResultReader reader(result);
  ResultValue head;
  if (!reader.take(head) || head.kind != ValueKind::array ||
      head.integer != static_cast<std::int64_t>(count)) {
    return std::nullopt;
  }
  std::array<ResultValue, count> values;
  for (ResultValue& value : values) {
    if (!reader.take(value)) {
      return std::nullopt;
    }
  }
  return values;
}

}  // namespace ostraka::codec
