// Test fixture: a network that fails as the TLS network does if its handshake cannot end before the
// deadline.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "port/network.h"

#include <memory>
#include <string>
#include <utility>

namespace ostraka::peer {

struct SlowHandshakes final : port::Network {
  SlowHandshakes(port::Executor& on, port::Network& over) : executor(on), plain(over) {}
  base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                       OnAccept on_accept) override {
    return plain.listen(address, std::move(on_accept));
  }
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    if (executor.now() + duration <= deadline) {
      plain.connect(address, deadline, std::move(on_connect));
      return;
    }
    executor.post([address, then = std::move(on_connect)]() mutable {
      then(base::fail(base::ErrorCode::deadline_exceeded, address + ": no TLS handshake"));
    });
  }
  port::Executor& executor;
  port::Network& plain;
  base::Duration duration;
};

}  // namespace ostraka::peer
