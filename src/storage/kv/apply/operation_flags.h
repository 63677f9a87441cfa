// Tests the flags of an operation.
#pragma once

#include "codec/command/operation.h"

#include <cstdint>

namespace ostraka::kv {

// True if any of `flags` is set.
[[nodiscard]] inline bool has_flag(const codec::Operation& operation, std::uint32_t flags) {
  return (operation.flags & flags) != 0;
}

}  // namespace ostraka::kv
