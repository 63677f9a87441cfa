#include "cli/client/endpoint_errors.h"

#include "cli/client/endpoint_list.h"
#include "cli/client/port_probe.h"
#include "cli/terminal/report.h"

#include <fmt/format.h>

#include <string_view>

namespace ostraka::client {
namespace {

PortKind kind_of(const EndpointFlag& flag) {
  return std::string_view(flag.kind) == "Redis" ? PortKind::redis : PortKind::http;
}

// Returns an empty string if the port speaks the expected protocol or does not answer at all.
std::string port_mismatch(const std::string& address, const EndpointFlag& flag, bool was_silent) {
  const PortProtocol found = probe_port(address);
  const bool wants_redis = kind_of(flag) == PortKind::redis;
  if (found == PortProtocol::unreachable || (found == PortProtocol::tls && flag.uses_tls) ||
      (found == PortProtocol::other && was_silent)) {
    return {};
  }
  if (found == PortProtocol::tls) {
    return fmt::format(
        "{} is a TLS port: add --tls or write {}://{}, with --cacert for a private CA", address,
        wants_redis ? "rediss" : "https", address);
  }
  if (found == (wants_redis ? PortProtocol::redis : PortProtocol::http)) {
    return flag.uses_tls
               ? fmt::format(
                     "{} does not speak TLS: connect without TLS, or specify the node's TLS port",
                     address)
               : std::string();
  }
  return fmt::format("{} {}: {} expects the {} address that a node prints when it is ready",
                     address,
                     found == PortProtocol::redis ? "is a Redis port"
                     : found == PortProtocol::http
                         ? "is an HTTP port"
                         : "is neither a Redis port nor an HTTP port (possibly a peer port)",
                     flag.name, flag.kind);
}

}  // namespace

bool is_endpoint(const std::string& address, const EndpointFlag& flag) {
  const auto endpoints = parse_endpoints(address, kind_of(flag), flag.name);
  if (!endpoints.has_value()) {
    console::print_error(endpoints.error().context);
  }
  return endpoints.has_value();
}

std::string error_message_about(const std::string& address, const base::Error& error,
                                const EndpointFlag& flag) {
  if (error.code == base::ErrorCode::connection_refused) {
    return fmt::format(
        "no server answers at {} ({}): start a server, or specify another address with {}", address,
        error.context, flag.name);
  }
  if (error.code == base::ErrorCode::busy) {
    return fmt::format(
        "{} has reached its connection limit ({}): close other clients, raise maxclients, or use "
        "another node",
        address, error.context);
  }
  // A plaintext port treats a TLS handshake as the start of a request and waits for the rest.
  const bool is_silent = error.code == base::ErrorCode::deadline_exceeded;
  if (error.code == base::ErrorCode::malformed ||
      error.code == base::ErrorCode::connection_closed || (is_silent && flag.uses_tls)) {
    if (std::string mismatch = port_mismatch(address, flag, is_silent); !mismatch.empty()) {
      return mismatch;
    }
  }
  if (error.code == base::ErrorCode::malformed) {
    return fmt::format(
        "{} is not an Ostraka {} port: {} expects the {} address that a node prints when it is "
        "ready",
        address, flag.kind, flag.name, flag.kind);
  }
  if (error.code == base::ErrorCode::deadline_exceeded) {
    return fmt::format(
        "{} accepts the connection but does not answer; check that it is the {} address of a "
        "running node",
        address, flag.kind);
  }
  return fmt::format("{}: {}", address, error.context.empty() ? error.to_string() : error.context);
}

void print_error_about(const std::string& address, const base::Error& error,
                       const EndpointFlag& flag) {
  console::print_error(error_message_about(address, error, flag));
}

}  // namespace ostraka::client
