// The implementation of platform/net/network.h: stream and listener handles, name resolution, and
// lingering connections.
#include "base/assert.h"
#include "platform/net/address.h"
#include "platform/net/internal/socket_transfer.h"
#include "platform/net/internal/tcp_connection.h"
#include "platform/net/internal/tcp_connector.h"
#include "platform/net/internal/tcp_listener.h"
#include "platform/net/network.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::net {
namespace {

using internal::ConnectedSocket;
using internal::TcpConnection;
using internal::TcpConnector;
using internal::TcpListener;

// An ephemeral port must be free on every address of the name, which can take several attempts.
constexpr int kAnyPortTries = 16;
constexpr unsigned kResolverLane = internal::kLanesMax - 1;

class TcpNetwork;

class TcpStream final : public port::Stream {
 public:
  TcpStream(TcpNetwork& network, std::unique_ptr<TcpConnection> connection)
      : network_(network), connection_(std::move(connection)), peer_(connection_->peer_address()) {}
  ~TcpStream() override { close(); }

  void start(port::StreamHandler& handler) override { connection_->start(handler); }
  void write(base::ByteView bytes) override {
    if (connection_ != nullptr) {
      connection_->write(bytes);
    }
  }
  void write(base::Buffer buffer) override {
    if (connection_ != nullptr) {
      connection_->write(std::move(buffer));
    }
  }
  [[nodiscard]] base::Instant partly_taken_at() const override {
    return connection_ == nullptr ? base::Instant() : connection_->partly_taken_at();
  }
  [[nodiscard]] std::size_t pending_bytes() const override {
    return connection_ == nullptr ? 0 : connection_->pending_bytes();
  }
  void send_first() override {
    if (connection_ != nullptr) {
      connection_->send_first();
    }
  }
  void pause_reading() override {
    if (connection_ != nullptr) {
      connection_->pause_reading();
    }
  }
  void resume_reading() override {
    if (connection_ != nullptr) {
      connection_->resume_reading();
    }
  }
  void close() override;
  void abort() override;
  [[nodiscard]] bool is_half_closed() const override {
    return connection_ != nullptr && connection_->is_half_closed();
  }
  [[nodiscard]] std::string peer_address() const override { return peer_; }
  [[nodiscard]] ConnectedSocket release() {
    const std::unique_ptr<TcpConnection> connection = std::move(connection_);
    return {.fd = connection->release(), .peer = connection->peer()};
  }

 private:
  TcpNetwork& network_;
  std::unique_ptr<TcpConnection> connection_;  // null after close()
  std::string peer_;
};

class ListenerHandle final : public port::Listener {
 public:
  // One listener for each address of the name; never empty.
  ListenerHandle(Reactor& reactor, std::vector<std::unique_ptr<TcpListener>> listeners)
      : reactor_(reactor), listeners_(std::move(listeners)) {}
  ~ListenerHandle() override {
    for (std::unique_ptr<TcpListener>& listener : listeners_) {
      listener->shut();
      reactor_.retire(std::move(listener));  // its own callback may still be on the stack
    }
  }
  [[nodiscard]] std::string address() const override {
    return listeners_.front()->address().to_string();
  }

 private:
  Reactor& reactor_;
  std::vector<std::unique_ptr<TcpListener>> listeners_;
};

class TcpNetwork final : public port::Network {
 public:
  TcpNetwork(Reactor& reactor, NetworkOptions options) : reactor_(reactor), options_(options) {
    sweep_ = reactor_.make_timer([this] { sweep(); });
  }

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override {
    OSTRAKA_ASSIGN(const Address parsed, parse_address(address));
    OSTRAKA_ASSIGN(const std::vector<SocketAddress> locals, resolve_listening(parsed));
    auto accept = std::make_shared<OnAccept>(std::move(on_accept));  // shared by the listeners
    for (int tries = parsed.port == 0 ? kAnyPortTries : 1;; --tries) {
      auto listeners = listen_on_all(locals, address, accept);
      if (listeners.has_value()) {
        return std::make_unique<ListenerHandle>(reactor_, std::move(*listeners));
      }
      if (tries == 1 || listeners.error().code != base::ErrorCode::address_in_use) {
        return std::unexpected(std::move(listeners).error());
      }
    }
  }

  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override;
  void linger(std::unique_ptr<TcpConnection> connection);
  [[nodiscard]] Reactor& reactor() { return reactor_; }
  [[nodiscard]] std::unique_ptr<port::Stream> make_stream(internal::Descriptor fd,
                                                          const SocketAddress& peer) {
    return std::make_unique<TcpStream>(
        *this, std::make_unique<TcpConnection>(reactor_, options_, std::move(fd), peer));
  }

 private:
  struct Lingering {
    base::Instant until;
    std::unique_ptr<TcpConnection> connection;
  };
  using ConnectorId = std::uint64_t;
  using Listeners = std::vector<std::unique_ptr<TcpListener>>;

  [[nodiscard]] base::Result<Listeners> listen_on_all(const std::vector<SocketAddress>& locals,
                                                      const std::string& name,
                                                      const std::shared_ptr<OnAccept>& accept);
  void start_connector(ConnectorId id, base::Result<std::vector<SocketAddress>> addresses);
  void sweep();

  Reactor& reactor_;
  NetworkOptions options_;
  std::vector<Lingering> lingering_;  // in the order of their deadlines
  std::map<ConnectorId, std::unique_ptr<TcpConnector>> connectors_;
  ConnectorId next_connector_ = 1;
  std::unique_ptr<port::Timer> sweep_;
  // Posted closures hold a weak reference, and do nothing after the network is destroyed.
  std::shared_ptr<TcpNetwork*> self_ = std::make_shared<TcpNetwork*>(this);
};

// Binds all addresses to the same port. A machine without IPv6 lacks some of the addresses, so one
// available address is enough.
base::Result<TcpNetwork::Listeners> TcpNetwork::listen_on_all(
    const std::vector<SocketAddress>& locals, const std::string& name,
    const std::shared_ptr<OnAccept>& accept) {
  Listeners out;
  base::Error missing{base::ErrorCode::invalid_argument, name};
  for (const SocketAddress& local : locals) {
    auto on_socket = [this, accept](internal::Descriptor fd, const SocketAddress& peer) {
      (*accept)(make_stream(std::move(fd), peer));
    };
    auto listener = TcpListener::open(
        reactor_, options_, out.empty() ? local : local.with_port(out.front()->address().port()),
        name, std::move(on_socket));
    if (listener.has_value()) {
      out.push_back(std::move(*listener));
    } else if (listener.error().code == base::ErrorCode::invalid_argument) {
      missing = std::move(listener).error();
    } else {
      return std::unexpected(std::move(listener).error());
    }
  }
  if (out.empty()) {
    return std::unexpected(std::move(missing));
  }
  return out;
}

void TcpStream::close() {
  if (connection_ == nullptr) {
    return;
  }
  if (connection_->begin_linger()) {
    network_.linger(std::move(connection_));
  } else {
    network_.reactor().retire(std::move(connection_));
  }
}

void TcpStream::abort() {
  if (connection_ != nullptr) {
    connection_->shut(true);
    network_.reactor().retire(std::move(connection_));
  }
}

void TcpNetwork::linger(std::unique_ptr<TcpConnection> connection) {
  const base::Instant until = reactor_.now() + options_.linger;
  if (lingering_.empty()) {
    sweep_->arm(until);
  }
  lingering_.push_back(Lingering{.until = until, .connection = std::move(connection)});
}

void TcpNetwork::sweep() {
  const base::Instant now = reactor_.now();
  std::erase_if(lingering_, [now](const Lingering& one) {
    return one.connection->is_finished() || one.until <= now;
  });
  if (!lingering_.empty()) {
    sweep_->arm(lingering_.front().until);
  }
}

void TcpNetwork::connect(const std::string& address, base::Instant deadline, OnConnect on_connect) {
  const ConnectorId id = next_connector_++;
  auto on_result = [this, id,
                    call = std::move(on_connect)](base::Result<ConnectedSocket> result) mutable {
    auto node = connectors_.extract(id);
    reactor_.retire(std::move(node.mapped()));
    if (result.has_value()) {
      call(make_stream(std::move(result->fd), result->peer));
    } else {
      call(std::unexpected(std::move(result).error()));
    }
  };
  connectors_.emplace(
      id, std::make_unique<TcpConnector>(reactor_, address, deadline, std::move(on_result)));
  base::Result<Address> parsed = parse_address(address);
  auto start = [weak = std::weak_ptr(self_),
                id](base::Result<std::vector<SocketAddress>> addresses) mutable {
    if (const auto self = weak.lock()) {
      (*self)->start_connector(id, std::move(addresses));
    }
  };
  if (!parsed.has_value() || is_numeric(*parsed)) {
    reactor_.post([start = std::move(start), parsed = std::move(parsed)]() mutable {
      using Addresses = base::Result<std::vector<SocketAddress>>;
      start(parsed.has_value() ? resolve(*parsed) : Addresses(std::unexpected(parsed.error())));
    });
    return;
  }
  auto found = std::make_shared<base::Result<std::vector<SocketAddress>>>();
  reactor_.run_blocking(
      kResolverLane, [found, host = *parsed] { *found = resolve(host); },
      [found, start = std::move(start)]() mutable { start(std::move(*found)); });
}

void TcpNetwork::start_connector(ConnectorId id,
                                 base::Result<std::vector<SocketAddress>> addresses) {
  const auto found = connectors_.find(id);
  if (found == connectors_.end()) {
    return;  // the deadline passed before the lookup finished
  }
  if (addresses.has_value()) {
    found->second->start(std::move(*addresses));
  } else {
    found->second->finish(std::unexpected(std::move(addresses).error()));
  }
}

}  // namespace

ConnectedSocket internal::release_socket(std::unique_ptr<port::Stream> stream) {
  auto* const tcp = dynamic_cast<TcpStream*>(stream.get());
  OSTRAKA_ASSERT(tcp != nullptr, "only a TCP stream has a socket");
  return tcp->release();
}

std::unique_ptr<port::Stream> internal::adopt_socket(port::Network& network,
                                                     ConnectedSocket socket) {
  auto* const tcp = dynamic_cast<TcpNetwork*>(&network);
  OSTRAKA_ASSERT(tcp != nullptr, "only a TCP network takes a socket");
  return tcp->make_stream(std::move(socket.fd), socket.peer);
}

std::unique_ptr<port::Network> make_network(Reactor& reactor, NetworkOptions options) {
  return std::make_unique<TcpNetwork>(reactor, options);
}

}  // namespace ostraka::net
