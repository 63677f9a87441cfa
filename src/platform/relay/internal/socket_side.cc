#include "platform/relay/internal/socket_side.h"

#include "base/assert.h"

#include <utility>
#include <variant>

namespace ostraka::relay::internal {

// The plaintext network below the layer. Its listeners bind nothing; they receive the sockets that
// the main reactor hands over.
class SocketSide::Arrivals final : public port::Network {
 public:
  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override {
    listening_[address] = std::move(on_accept);
    return std::make_unique<Registration>(*this, address);
  }
  void connect(const std::string& /*address*/, base::Instant /*deadline*/,
               OnConnect /*on_connect*/) override {
    OSTRAKA_UNREACHABLE("outgoing connections stay on the main reactor");
  }
  void accept(const std::string& address, std::unique_ptr<port::Stream> socket) {
    if (const auto found = listening_.find(address); found != listening_.end()) {
      found->second(std::move(socket));
    }
  }

 private:
  class Registration final : public port::Listener {
   public:
    Registration(Arrivals& network, std::string address)
        : network_(network), address_(std::move(address)) {}
    ~Registration() override { network_.listening_.erase(address_); }
    [[nodiscard]] std::string address() const override { return address_; }

   private:
    Arrivals& network_;
    std::string address_;
  };

  std::map<std::string, OnAccept> listening_;
};

SocketSide::SocketSide(port::ReactorGroup& reactors, std::size_t reactor, const Layer& layer)
    : outbox_(reactors, reactor, port::kMainReactor),
      arrivals_(std::make_unique<Arrivals>()),
      layer_(layer ? layer(outbox_.executor(), *arrivals_) : nullptr) {}

SocketSide::~SocketSide() = default;

base::Status SocketSide::listen(const std::string& address) {
  port::Network& network = layer_ == nullptr ? *arrivals_ : *layer_;
  OSTRAKA_ASSIGN(auto listener, network.listen(address, [this, address](auto socket) {
    announce(address, std::move(socket));
  }));
  listeners_[address] = std::move(listener);
  return {};
}

void SocketSide::adopt(const std::string& address, std::unique_ptr<port::Stream> socket) {
  arrivals_->accept(address, std::move(socket));
}

void SocketSide::announce(const std::string& address, std::unique_ptr<port::Stream> socket) {
  auto accepted = std::make_unique<Accepted>();
  accepted->listener = address;
  accepted->peer.address = socket->peer_address();
  if (const std::vector<std::string>* const names = socket->certified_names()) {
    accepted->peer.certified_names = *names;
    accepted->peer.certified_common_name = socket->certified_common_name();
  }
  if (free_ids_.empty()) {
    free_ids_.push_back(static_cast<StreamId>(sockets_.size()));
    sockets_.emplace_back();
  }
  const StreamId id = free_ids_.back();
  free_ids_.pop_back();
  sockets_[id] = std::make_unique<SocketEnd>(outbox_, id, std::move(socket));
  outbox_.add(id, std::move(accepted));
}

void SocketSide::on_event(StreamId stream, UserEvent& event, base::ByteView bytes) {
  OSTRAKA_ASSERT(stream < sockets_.size() && sockets_[stream] != nullptr,
                 "Close is the last event of a stream");
  SocketEnd& socket = *sockets_[stream];
  if (std::holds_alternative<Output>(event)) {
    socket.write(bytes);
  } else if (auto* const buffer = std::get_if<base::Buffer>(&event)) {
    socket.write(std::move(*buffer));
  } else if (const auto* const credit = std::get_if<Credit>(&event)) {
    socket.allow_input(credit->position);
  } else if (auto* const scanner = std::get_if<port::InputScanner>(&event)) {
    socket.set_scanner(std::move(*scanner));
  } else {
    if (std::get<Close>(event).is_abort) {
      socket.abort();
    }
    sockets_[stream].reset();
    free_ids_.push_back(stream);
  }
}

}  // namespace ostraka::relay::internal
