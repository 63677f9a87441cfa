// A stream of Redis commands to apply: from a running server or from an append-only file.
//
// Threads: one reader.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::migrate {

class CommandSource {
 public:
  CommandSource() = default;
  CommandSource(const CommandSource&) = delete;
  CommandSource& operator=(const CommandSource&) = delete;
  virtual ~CommandSource() = default;

  // Appends the next bytes to `out` and returns their number: 0 if there are none now. Never waits.
  [[nodiscard]] virtual base::Result<std::size_t> read(std::string& out) = 0;
  // Bytes that are available and not read yet.
  [[nodiscard]] virtual std::uint64_t left() = 0;
};

}  // namespace ostraka::migrate
