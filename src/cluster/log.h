// The operator log of a node. The program that runs the node implements it.
#pragma once

#include <cstdint>
#include <string_view>

namespace ostraka::cluster {

enum class LogLevel : std::uint8_t { debug, info, warning, error };

class Log {
 public:
  Log() = default;
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;
  virtual ~Log() = default;
  virtual void write(LogLevel level, std::string_view line) = 0;
};

}  // namespace ostraka::cluster
