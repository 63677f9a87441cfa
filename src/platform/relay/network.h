// A port::Network for the main reactor whose accepted sockets are served by the other reactors.
//
// Those reactors make the system calls and run an optional layer such as TLS. The user gets
// ordinary streams on the main reactor. Outgoing connections stay on the main reactor.
//
// Threads: the main reactor. listen() and the destructors of the network and its listeners use
// ReactorGroup::run_exclusively(). Ownership: the group outlives the network, which outlives its
// streams and listeners. Destroying the network drops output that it has not passed on yet.
#pragma once

#include "port/executor.h"
#include "port/network.h"
#include "port/reactor_group.h"

#include <functional>
#include <memory>

namespace ostraka::relay {

// Wraps the plaintext network of one reactor. It is called once for each reactor, within
// make_network(), and the result is used only on that reactor.
using Layer = std::function<std::unique_ptr<port::Network>(port::Executor&, port::Network& plain)>;

// The group must have at least two reactors.
[[nodiscard]] std::unique_ptr<port::Network> make_network(port::ReactorGroup& reactors,
                                                          const Layer& layer = {});

}  // namespace ostraka::relay
