// Moves a connected socket between the networks of two reactors. Both must come from
// make_network(). Threads: each function is called on the reactor of its argument.
#pragma once

#include "platform/net/internal/tcp_connector.h"
#include "port/network.h"

#include <memory>

namespace ostraka::net::internal {

// The stream must not have been started or written to.
[[nodiscard]] ConnectedSocket release_socket(std::unique_ptr<port::Stream> stream);
[[nodiscard]] std::unique_ptr<port::Stream> adopt_socket(port::Network& network,
                                                         ConnectedSocket socket);

}  // namespace ostraka::net::internal
