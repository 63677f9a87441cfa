#include "cli/client/port_probe.h"

#include "cli/client/socket.h"
#include "platform/tls/credentials.h"
#include "platform/tls/session.h"

#include <optional>
#include <string_view>

namespace ostraka::client {
namespace {

const base::Duration kProbeLimit = base::Duration::milliseconds(500);

// The first bytes of the response; empty if there is none, nullopt if the connection failed.
std::optional<std::string> first_answer(const std::string& address, std::string_view request) {
  auto socket = Socket::connect(address, kProbeLimit);
  if (!socket.has_value()) {
    return std::nullopt;
  }
  std::string answer;
  if (socket->write(request).has_value()) {
    static_cast<void>(socket->read_some(answer));
  }
  return answer;
}

// A handshake or an alert, followed by the major version.
bool is_tls_record(std::string_view answer) {
  return answer.starts_with("\x16\x03") || answer.starts_with("\x15\x03");
}

std::string client_hello() {
  std::string hello;
  if (const auto credentials = tls::Credentials::load({}); credentials.has_value()) {
    std::string unused;
    static_cast<void>(tls::Session(*credentials, {.is_client = true}).receive({}, unused, hello));
  }
  return hello;
}

}  // namespace

PortProtocol probe_port(const std::string& address) {
  // An inline command to Redis, and a malformed request to an HTTP server.
  const std::optional<std::string> answer = first_answer(address, "PING\r\n\r\n");
  if (!answer.has_value()) {
    return PortProtocol::unreachable;
  }
  if (answer->starts_with('+') || answer->starts_with('-')) {
    return PortProtocol::redis;
  }
  if (answer->starts_with("HTTP/")) {
    return PortProtocol::http;
  }
  return is_tls_record(*answer) || is_tls_record(first_answer(address, client_hello()).value_or(""))
             ? PortProtocol::tls
             : PortProtocol::other;
}

}  // namespace ostraka::client
