// What the tools say about the address that they are given and about a server that does not answer.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <string>

namespace ostraka::client {

// Connecting to a server takes no longer, nor does its first answer to a question that it need not
// think about: a silent one is given up within five seconds.
inline constexpr base::Duration kResponseTimeout = base::Duration::milliseconds(2'200);

// The flag --endpoint of one tool.
struct EndpointFlag {
  const char* example;
  const char* kind;  // which of a node's addresses: "HTTP" or "Redis"
  bool uses_tls = false;
  const char* name = "--endpoint";
};

// False, with a line: not a list of addresses or URLs with one of this kind.
[[nodiscard]] bool is_endpoint(const std::string& address, const EndpointFlag& flag);
// One line about a call that got no answer, and the same printed. If the port may speak
// another protocol, it is probed and the line says which.
[[nodiscard]] std::string error_message_about(const std::string& address, const base::Error& error,
                                              const EndpointFlag& flag);
void print_error_about(const std::string& address, const base::Error& error,
                       const EndpointFlag& flag);

}  // namespace ostraka::client
