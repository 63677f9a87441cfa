// Keys and key ranges as printable text.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"

#include <string>

namespace ostraka::cluster {

// Escapes unprintable bytes as \xHH.
[[nodiscard]] std::string printable(base::ByteView key);
// "slots 0-5460", or "[first key, orders:m)".
[[nodiscard]] std::string range_text(const model::ShardBounds& bounds);

}  // namespace ostraka::cluster
