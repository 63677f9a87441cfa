// The real port::Network: TCP on a reactor.
//
// Each connection is read at most once per turn, into its own buffer, which grows and shrinks with
// the traffic. resume_reading() presents unconsumed bytes again in the next turn. Everything
// written in a turn is sent with one sendmsg at the end of the turn. Writability is polled only
// while the socket buffer is full.
//
// After on_closed, a peer that has only half-closed (`nc -N`) still receives writes. After an
// error, writes are dropped.
//
// Threads: the reactor's. The network outlives its streams, listeners and connection attempts.
// Destroying it drops unsent output and pending attempts.
#pragma once

#include "base/time.h"
#include "platform/net/reactor.h"
#include "port/network.h"

#include <cstddef>
#include <memory>

namespace ostraka::net {

struct NetworkOptions {
  // The limit on unconsumed input; a connection that exceeds it is closed with too_large. A command
  // larger than this limit can never be received.
  std::size_t unconsumed_bytes_max = 128U << 20;
  // Stream::on_drained is called when a queue that exceeded this size becomes empty. A lower value
  // wakes heavy writers more often; a higher value delays backpressure.
  std::size_t high_water_bytes = 256U << 10;
  // How long a closed stream may take to send its queued output. With a shorter time slow readers
  // lose their last replies; with a longer time dead peers hold sockets longer.
  base::Duration linger = base::Duration::seconds(5);
  // How long a listener pauses after running out of file descriptors. A shorter pause makes the
  // reactor spin; a longer pause delays clients after descriptors are available again.
  base::Duration accept_pause = base::Duration::milliseconds(100);
};

[[nodiscard]] std::unique_ptr<port::Network> make_network(Reactor& reactor,
                                                          NetworkOptions options = {});

}  // namespace ostraka::net
