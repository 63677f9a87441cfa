// The reactors of a server (--reactors) and their plaintext networks.
//
// Threads: the thread of the main reactor.
#pragma once

#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "platform/net/reactor_group.h"
#include "platform/relay/network.h"
#include "port/network.h"

#include <cstddef>
#include <memory>

namespace ostraka::server {

class EventLoops {
 public:
  explicit EventLoops(std::size_t count)
      : group_(main_, *plain_, count), relay_(count > 1 ? relay::make_network(group_) : nullptr) {}

  [[nodiscard]] net::Reactor& main() { return main_; }
  [[nodiscard]] net::ReactorGroup& group() { return group_; }
  // If there are other reactors, they serve the sockets that this network accepts.
  [[nodiscard]] port::Network& client_network() { return relay_ == nullptr ? *plain_ : *relay_; }

 private:
  net::Reactor main_;
  std::unique_ptr<port::Network> plain_ = net::make_network(main_);
  net::ReactorGroup group_;
  std::unique_ptr<port::Network> relay_;  // null with one reactor
};

}  // namespace ostraka::server
