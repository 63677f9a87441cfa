// A port::Network that supports both TLS and plaintext peers. It is used while a cluster migrates
// to TLS, and for Redis Cluster addresses that serve both kinds of client.
//
// An incoming connection is plaintext if its first byte does not start a TLS handshake, or if it
// stays silent briefly, because in the peer protocol the accepting side speaks first. An outgoing
// connection is retried in plaintext if the server does not speak TLS. An active attacker can
// therefore downgrade a connection; only make_network() prevents that.
//
// Threads and ownership: as for make_network().
#pragma once

#include "platform/tls/network.h"

#include <memory>

namespace ostraka::tls {

[[nodiscard]] std::unique_ptr<port::Network> make_mixed_network(port::Executor& executor,
                                                                port::Network& plain,
                                                                const Credentials& credentials,
                                                                NetworkOptions options = {});

}  // namespace ostraka::tls
