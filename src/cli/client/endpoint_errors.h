// Error messages of the tools for an invalid endpoint or a server that does not answer.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <string>

namespace ostraka::client {

// Timeout for connecting, and for the first response to a trivial request. Together they detect an
// unresponsive server within five seconds.
inline constexpr base::Duration kResponseTimeout = base::Duration::milliseconds(2'200);

// The --endpoint flag of one tool.
struct EndpointFlag {
  const char* example;
  const char* kind;  // the kind of port: "HTTP" or "Redis"
  bool uses_tls = false;
  const char* name = "--endpoint";
};

// Prints an error and returns false unless `address` is a list with an endpoint of the flag's kind.
[[nodiscard]] bool is_endpoint(const std::string& address, const EndpointFlag& flag);
// Returns, or prints, a one-line error for a call that got no response. If the port may speak
// another protocol, it is probed and the line names that protocol.
[[nodiscard]] std::string error_message_about(const std::string& address, const base::Error& error,
                                              const EndpointFlag& flag);
void print_error_about(const std::string& address, const base::Error& error,
                       const EndpointFlag& flag);

}  // namespace ostraka::client
