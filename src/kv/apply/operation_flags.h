// Asks an operation for its flags.
#pragma once

#include "codec/command/operation.h"

#include <cstdint>

namespace ostraka::kv {

// Any of them.
[[nodiscard]] inline bool has_flag(const codec::Operation& operation, std::uint32_t flags) {
  return (operation.flags & flags) != 0;
}

}  // namespace ostraka::kv
