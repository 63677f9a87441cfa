#include "platform/relay/network.h"

#include "base/assert.h"
#include "platform/relay/internal/socket_side.h"
#include "platform/relay/internal/user_side.h"

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::relay {
namespace {

using internal::SocketSide;
using internal::UserSide;

class RelayNetwork final : public port::Network {
 public:
  RelayNetwork(port::ReactorGroup& reactors, const Layer& layer);
  ~RelayNetwork() override {
    reactors_.run_exclusively([this] { links_.clear(); });
  }

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override;
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    port::Network& network = outgoing_ == nullptr ? reactors_.network() : *outgoing_;
    network.connect(address, deadline, std::move(on_connect));
  }
  void stop_listening(const std::string& address);

 private:
  // Messages refer to both sides weakly, because they may outlive the network.
  struct Link {
    std::size_t reactor;
    std::shared_ptr<UserSide> users;
    std::shared_ptr<SocketSide> sockets;
  };
  void add_link(std::size_t reactor, const Layer& layer);
  void hand_over(const std::string& address, std::unique_ptr<port::Stream> socket);
  void accept(const std::string& address, std::unique_ptr<port::Stream> stream);

  port::ReactorGroup& reactors_;
  std::unique_ptr<port::Network> outgoing_;  // the layer on the main reactor; null: none
  std::vector<Link> links_;
  std::size_t next_link_ = 0;
  std::map<std::string, std::shared_ptr<OnAccept>> listening_;  // by bound address
};

class RelayListener final : public port::Listener {
 public:
  RelayListener(RelayNetwork& network, std::unique_ptr<port::Listener> plain)
      : network_(network), plain_(std::move(plain)) {}
  ~RelayListener() override { network_.stop_listening(plain_->address()); }
  [[nodiscard]] std::string address() const override { return plain_->address(); }

 private:
  RelayNetwork& network_;
  std::unique_ptr<port::Listener> plain_;
};

RelayNetwork::RelayNetwork(port::ReactorGroup& reactors, const Layer& layer)
    : reactors_(reactors),
      outgoing_(layer ? layer(reactors.executor(port::kMainReactor), reactors.network())
                      : nullptr) {
  OSTRAKA_ASSERT(reactors.size() > 1, "a relay needs a reactor for the sockets");
  reactors.run_exclusively([&] {
    for (std::size_t reactor = 1; reactor < reactors.size(); ++reactor) {
      add_link(reactor, layer);
    }
  });
}

void RelayNetwork::add_link(std::size_t reactor, const Layer& layer) {
  const Link& link = links_.emplace_back(
      reactor,
      std::make_shared<UserSide>(reactors_, reactor, std::bind_front(&RelayNetwork::accept, this)),
      std::make_shared<SocketSide>(reactors_, reactor, layer));
  link.users->outbox().set_receiver(link.sockets);
  link.sockets->outbox().set_receiver(link.users);
}

base::Result<std::unique_ptr<port::Listener>> RelayNetwork::listen(const std::string& address,
                                                                   OnAccept on_accept) {
  auto bound = std::make_shared<std::string>();  // known only after binding
  OSTRAKA_ASSIGN(auto plain, reactors_.network().listen(address, [this, bound](auto socket) {
    hand_over(*bound, std::move(socket));
  }));
  *bound = plain->address();
  auto listener = std::make_unique<RelayListener>(*this, std::move(plain));
  listening_[*bound] = std::make_shared<OnAccept>(std::move(on_accept));
  base::Status status;
  reactors_.run_exclusively([&] {
    for (const Link& link : links_) {
      status = status.has_value() ? link.sockets->listen(*bound) : status;
    }
  });
  OSTRAKA_TRY(status);
  return listener;
}

void RelayNetwork::stop_listening(const std::string& address) {
  listening_.erase(address);
  reactors_.run_exclusively([&] {
    for (const Link& link : links_) {
      link.sockets->stop_listening(address);
    }
  });
}

void RelayNetwork::hand_over(const std::string& address, std::unique_ptr<port::Stream> socket) {
  const Link& link = links_[next_link_];
  next_link_ = (next_link_ + 1) % links_.size();
  reactors_.hand_over(std::move(socket), link.reactor,
                      [weak = std::weak_ptr(link.sockets), address](auto arrived) {
                        if (const auto sockets = weak.lock()) {
                          sockets->adopt(address, std::move(arrived));
                        }
                      });
}

void RelayNetwork::accept(const std::string& address, std::unique_ptr<port::Stream> stream) {
  if (const auto found = listening_.find(address); found != listening_.end()) {
    const std::shared_ptr<OnAccept> on_accept = found->second;  // it may destroy its listener
    (*on_accept)(std::move(stream));
  }
}

}  // namespace

std::unique_ptr<port::Network> make_network(port::ReactorGroup& reactors, const Layer& layer) {
  return std::make_unique<RelayNetwork>(reactors, layer);
}

}  // namespace ostraka::relay
