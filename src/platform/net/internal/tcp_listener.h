// A listening socket. When the process runs out of file descriptors, it uses a reserve descriptor
// to accept and close one client, and then pauses instead of spinning on a readable socket.
//
// Threads: the reactor's.
#pragma once

#include "base/result.h"
#include "platform/net/address.h"
#include "platform/net/internal/poller.h"
#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "port/network.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::net::internal {

class TcpListener final : public PollHandler {
 public:
  using OnSocket = std::move_only_function<void(Descriptor fd, const SocketAddress& peer)>;

  // Binds and listens. Errors: as for port::Network::listen. `name` is the requested address.
  [[nodiscard]] static base::Result<std::unique_ptr<TcpListener>> open(
      Reactor& reactor, const NetworkOptions& options, const SocketAddress& local,
      const std::string& name, OnSocket on_socket);
  TcpListener(Reactor& reactor, const NetworkOptions& options, Descriptor fd, OnSocket on_socket);
  ~TcpListener() override;

  [[nodiscard]] const SocketAddress& address() const { return address_; }
  // No callback follows; the port is free.
  void shut();
  void on_ready(std::uint32_t events) override;

 private:
  [[nodiscard]] bool accept_one();
  void out_of_descriptors();

  Reactor& reactor_;
  const NetworkOptions& options_;
  Descriptor fd_;
  Descriptor reserve_;  // closed to accept and reject a client when descriptors run out
  OnSocket on_socket_;
  SocketAddress address_;
  std::unique_ptr<port::Timer> pause_;
};

}  // namespace ostraka::net::internal
