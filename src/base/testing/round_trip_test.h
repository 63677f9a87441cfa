// Round-trip check for fuzz targets of frames: an accepted input must survive encoding and decoding
// unchanged.
//
// Threads: none. A difference aborts the process.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"

#include <optional>
#include <string>

namespace ostraka::base::testing {

// `decode` maps a ByteView to a Result, and `encode` appends to a string. Returns the re-encoded
// input, or nullopt if the input was rejected.
template <typename Decode, typename Encode>
std::optional<std::string> comes_back(ByteView input, Decode decode, Encode encode) {
  const auto decoded = decode(input);
  if (!decoded.has_value()) {
    return std::nullopt;
  }
  std::string once;
  encode(*decoded, once);
  std::string twice;
  encode(decode(once).value(), twice);
  OSTRAKA_ASSERT(twice == once, "decode and encode are inverse");
  return once;
}

}  // namespace ostraka::base::testing
