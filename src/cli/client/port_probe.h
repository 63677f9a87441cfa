// Finds out what a port speaks, to explain why a request to it failed. Sends no credentials.
//
// Threads: one. Blocks for two seconds at most.
#pragma once

#include <cstdint>
#include <string>

namespace ostraka::client {

enum class PortProtocol : std::uint8_t {
  unreachable,
  redis,
  http,
  tls,
  other,  // accepts connections, like a node's peer port
};

[[nodiscard]] PortProtocol probe_port(const std::string& address);

}  // namespace ostraka::client
