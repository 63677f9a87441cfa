// port::Network with TLS 1.2 and 1.3, over another one.
//
// Streams keep every promise of port/network.h: what is written in a turn leaves at its end, who
// stops reading holds the other side, close() sends what is queued. A stream is given to its user
// when both sides know each other; until then it is bounded here, in number and in time, and its
// work is done on another thread. Who fails is told why, and one line is logged.
//
// Threads: the reactor's. The executor, the other network and the credentials outlive this network,
// and this network its streams and listeners. Credentials that are assigned anew count for
// connections that begin from then on.
#pragma once

#include "port/executor.h"
#include "port/network.h"
#include "tls/credentials.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

namespace ostraka::tls {

// What the other side has to show.
enum class PeerVerification : std::uint8_t {
  none,
  optional,  // a certificate that is shown is judged
  required,
  of_node  // required, and good for a server as for a client
};

struct NetworkOptions {
  PeerVerification verify_clients = PeerVerification::none;
  // Of who is dialled: `required` wants a certificate for the host that was dialled; `of_node` for
  // any, its user compares Stream::certified_names().
  PeerVerification verify_servers = PeerVerification::required;
  unsigned handshake_lane = 62;  // of the executor; nothing else uses it
  // Of callers; beyond, the oldest goes. Lower, or a shorter limit: slow callers are dropped when
  // many come at once. Higher: those that never speak hold more memory and files.
  std::size_t handshakes_max = 1024;
  base::Duration handshake_limit = base::Duration::seconds(10);
  // One line about a caller that was refused, for each reason at most one in log_interval. Null:
  // silent.
  std::function<void(std::string_view)> log = {};
  base::Duration log_interval = base::Duration::seconds(1);
};

[[nodiscard]] std::unique_ptr<port::Network> make_network(port::Executor& executor,
                                                          port::Network& plain,
                                                          const Credentials& credentials,
                                                          NetworkOptions options = {});

}  // namespace ostraka::tls
