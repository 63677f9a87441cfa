// A result that is an array of a known number of plain values.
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

// Views point into `result`. None when it is something else.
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
