// A port::Network that speaks TLS with whoever does, and plainly with the others: for the time in
// which a cluster moves to TLS, and for Redis Cluster addresses that serve both kinds of client.
//
// A caller whose first byte begins no TLS speaks plainly, and so does one that says nothing for a
// moment: in the protocol between nodes the one who is called speaks first. Who is dialled and does
// not understand TLS is dialled again plainly. So whoever can change bytes on their way can keep
// two nodes from encrypting; only make_network() rules that out.
//
// Threads and ownership as of make_network().
#pragma once

#include "tls/network.h"

#include <memory>

namespace ostraka::tls {

[[nodiscard]] std::unique_ptr<port::Network> make_mixed_network(port::Executor& executor,
                                                                port::Network& plain,
                                                                const Credentials& credentials,
                                                                NetworkOptions options = {});

}  // namespace ostraka::tls
