// One bound address that successive servers use in turn, so that a change of server neither frees
// the port nor refuses a connection.
//
// A server sees it as a network: listen() ignores its address and takes over the new connections.
// Threads: one reactor. It outlives the listeners that it returns.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/network.h"

#include <memory>
#include <string>

namespace ostraka::node {

class SharedListener final : public port::Network {
 public:
  explicit SharedListener(port::Network& network) : network_(network) {}

  // Errors: as Network::listen.
  [[nodiscard]] base::Status bind(const std::string& address);
  void unbind() { bound_.reset(); }
  // As bound, also after unbind().
  [[nodiscard]] const std::string& address() const { return address_; }

  // Never fails. The previous server must have stopped listening.
  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override;
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override;

 private:
  class Turn;

  port::Network& network_;
  std::unique_ptr<port::Listener> bound_;
  std::string address_;
  OnAccept on_accept_;  // null: no server listens
};

}  // namespace ostraka::node
