// The address syntax of the network port: "HOST:PORT", with an IPv6 host in brackets.
//
// Threads: pure functions.
#pragma once

#include <string_view>

namespace ostraka::port {

// The host without brackets. `address` must include a port.
[[nodiscard]] inline std::string_view host_of(std::string_view address) {
  const std::string_view host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace ostraka::port
