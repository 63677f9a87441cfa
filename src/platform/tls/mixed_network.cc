#include "platform/tls/mixed_network.h"

#include "platform/tls/internal/peeked_stream.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace ostraka::tls {
namespace {

using internal::PeekedStream;
using OnAccept = port::Network::OnAccept;

constexpr char kHandshakeRecord = 22;  // the first byte of every TLS connection
// Longer than the retransmission of a lost packet, and shorter than the peer handshake timeout.
constexpr base::Duration kSilence = base::Duration::milliseconds(600);
constexpr std::size_t kUndecidedMax = 256;

// Wraps the plain network for the TLS network, and diverts plaintext clients away from it.
class SniffingNetwork final : public port::Network {
 public:
  SniffingNetwork(port::Executor& executor, port::Network& plain)
      : executor_(executor), plain_(plain) {}

  // Sets the receiver of plaintext clients for listeners that are opened after this call.
  void send_plain_to(std::weak_ptr<OnAccept> taker) { taker_ = std::move(taker); }

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override {
    auto secure = std::make_shared<OnAccept>(std::move(on_accept));
    return plain_.listen(address, [this, secure, taker = taker_](auto stream) {
      look_at(std::move(stream), secure, taker);
    });
  }
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    plain_.connect(address, deadline, std::move(on_connect));
  }

 private:
  struct Undecided {
    std::unique_ptr<PeekedStream> stream;
    std::unique_ptr<port::Timer> silence;
    std::weak_ptr<OnAccept> secure;
    std::weak_ptr<OnAccept> plain;
  };

  void look_at(std::unique_ptr<port::Stream> stream, const std::weak_ptr<OnAccept>& secure,
               const std::weak_ptr<OnAccept>& plain) {
    if (undecided_.size() >= kUndecidedMax) {
      // Dropping the oldest would lose clients in a burst.
      decide(undecided_.begin()->first, false);
    }
    const std::uint64_t id = ++last_id_;
    Undecided& one = undecided_[id];
    one.secure = secure;
    one.plain = plain;
    one.silence = executor_.make_timer([this, id] { decide(id, false); });
    one.silence->arm(executor_.now() + kSilence);
    one.stream = std::make_unique<PeekedStream>(
        executor_, std::move(stream),
        [this, id](base::ByteView first) { decide(id, first.starts_with(kHandshakeRecord)); });
  }

  void decide(std::uint64_t id, bool is_secure) {
    auto node = undecided_.extract(id);
    if (node.empty()) {
      return;
    }
    Undecided& one = node.mapped();
    if (const auto taker = (is_secure ? one.secure : one.plain).lock()) {
      (*taker)(std::move(one.stream));
    } else {
      // The stream may be on the stack, so destroy it later.
      executor_.post([dropped = std::move(one.stream)] {});
    }
  }

  port::Executor& executor_;
  port::Network& plain_;
  std::weak_ptr<OnAccept> taker_;
  std::map<std::uint64_t, Undecided> undecided_;  // oldest first
  std::uint64_t last_id_ = 0;
};

class MixedListener final : public port::Listener {
 public:
  MixedListener(std::shared_ptr<OnAccept> on_accept, std::unique_ptr<port::Listener> listener)
      : on_accept_(std::move(on_accept)), listener_(std::move(listener)) {}
  [[nodiscard]] std::string address() const override { return listener_->address(); }

 private:
  std::shared_ptr<OnAccept> on_accept_;  // held weakly elsewhere, so accepts end with the listener
  std::unique_ptr<port::Listener> listener_;
};

class MixedNetwork final : public port::Network {
 public:
  MixedNetwork(port::Executor& executor, port::Network& plain, const Credentials& credentials,
               NetworkOptions options)
      : plain_(plain),
        sniffing_(executor, plain),
        secure_(make_network(executor, sniffing_, credentials, std::move(options))) {}

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override {
    auto taker = std::make_shared<OnAccept>(std::move(on_accept));
    sniffing_.send_plain_to(taker);
    OSTRAKA_ASSIGN(auto listener,
                   secure_->listen(address, [weak = std::weak_ptr(taker)](auto stream) {
                     if (const auto on_stream = weak.lock()) {
                       (*on_stream)(std::move(stream));
                     }
                   }));
    return std::make_unique<MixedListener>(std::move(taker), std::move(listener));
  }

  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    secure_->connect(
        address, deadline,
        [this, address, deadline, call = std::move(on_connect)](auto stream) mutable {
          if (!stream.has_value() && stream.error().code == base::ErrorCode::malformed) {
            plain_.connect(address, deadline, std::move(call));
          } else {
            call(std::move(stream));
          }
        });
  }

 private:
  port::Network& plain_;
  SniffingNetwork sniffing_;
  std::unique_ptr<port::Network> secure_;
};

}  // namespace

std::unique_ptr<port::Network> make_mixed_network(port::Executor& executor, port::Network& plain,
                                                  const Credentials& credentials,
                                                  NetworkOptions options) {
  return std::make_unique<MixedNetwork>(executor, plain, credentials, std::move(options));
}

}  // namespace ostraka::tls
