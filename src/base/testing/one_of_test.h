// Helper for fuzz targets with several entry points: the first input byte selects the entry point.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>

namespace ostraka::base::testing {

// Passes the input after its first byte to one of `targets`, which must not be empty.
inline int run_one_of(const std::uint8_t* data, std::size_t size,
                      std::initializer_list<void (*)(ByteView)> targets) {
  if (size > 0) {
    const std::string input(data + 1, data + size);
    targets.begin()[data[0] % targets.size()](input);
  }
  return 0;
}

}  // namespace ostraka::base::testing
