// A port::Network that adds TLS 1.2 and 1.3 to an underlying network.
//
// Streams keep the contract of port/network.h: output is sent at the end of the turn, pausing reads
// applies backpressure, and close() sends queued output. The user receives a stream only after the
// handshake. Handshakes run on a pool thread, and are limited in number and duration. A failed
// handshake sends an alert to the peer and is logged.
//
// Threads: the reactor's. The executor, the underlying network and the credentials outlive this
// network, which outlives its streams and listeners. Reassigned credentials apply to new
// connections only.
#pragma once

#include "platform/tls/credentials.h"
#include "port/executor.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::tls {

// The requirement on the peer's certificate.
enum class PeerVerification : std::uint8_t {
  none,
  optional,  // a certificate is verified if it is presented
  required,
  of_node  // required, and valid for both server and client authentication
};

struct NetworkOptions {
  PeerVerification verify_clients = PeerVerification::none;
  // For outgoing connections. `required` checks the certificate against the dialled host. `of_node`
  // accepts any name, and the user checks Stream::certified_names().
  PeerVerification verify_servers = PeerVerification::required;
  unsigned handshake_lane = 62;  // an executor lane reserved for handshakes
  // The limit on concurrent incoming handshakes; beyond it, the oldest is dropped. Lower limits on
  // number and time drop slow clients in a burst. Higher limits let silent clients hold more memory
  // and descriptors.
  std::size_t handshakes_max = 1024;
  base::Duration handshake_limit = base::Duration::seconds(10);
  // Logs a rejected client, at most once per reason in each log_interval. Null disables logging.
  std::function<void(std::string_view)> log = {};
  base::Duration log_interval = base::Duration::seconds(1);
  // ALPN names in order of preference, such as {"h2", "http/1.1"}. A listener rejects a client that
  // offers only other names, and accepts a client that offers none. Empty disables ALPN.
  std::vector<std::string> application_protocols = {};
};

[[nodiscard]] std::unique_ptr<port::Network> make_network(port::Executor& executor,
                                                          port::Network& plain,
                                                          const Credentials& credentials,
                                                          NetworkOptions options = {});

}  // namespace ostraka::tls
