#include "platform/tls/network.h"

#include "platform/tls/internal/connection.h"
#include "platform/tls/internal/encryption_batch.h"
#include "port/address.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace ostraka::tls {
namespace {

using internal::Connection;

class SecureStream final : public port::Stream {
 public:
  SecureStream(std::shared_ptr<Connection> connection, std::string peer)
      : connection_(std::move(connection)), peer_(std::move(peer)) {}
  ~SecureStream() override { connection_->close(); }

  void start(port::StreamHandler& handler) override { connection_->start(handler); }
  void write(base::ByteView bytes) override { connection_->write(bytes); }
  void write(base::Buffer buffer) override { connection_->write(std::move(buffer)); }
  [[nodiscard]] std::size_t pending_bytes() const override { return connection_->pending_bytes(); }
  [[nodiscard]] base::Instant partly_taken_at() const override {
    return connection_->partly_taken_at();
  }
  void send_first() override { connection_->send_first(); }
  void pause_reading() override { connection_->pause_reading(); }
  void resume_reading() override { connection_->resume_reading(); }
  void close() override { connection_->close(); }
  void abort() override { connection_->abort(); }
  [[nodiscard]] bool is_half_closed() const override { return connection_->is_half_closed(); }
  [[nodiscard]] std::string peer_address() const override { return peer_; }
  [[nodiscard]] const std::vector<std::string>* certified_names() const override {
    return &connection_->peer_names();
  }
  [[nodiscard]] std::string certified_common_name() const override {
    return connection_->peer_common_name();
  }
  [[nodiscard]] port::Fingerprints fingerprints() const override {
    return connection_->fingerprints();
  }

 private:
  std::shared_ptr<Connection> connection_;  // also held by running callbacks
  std::string peer_;
};

// Destroying the listener also rejects the clients whose handshakes are still in progress.
class SecureListener final : public port::Listener {
 public:
  SecureListener(std::unique_ptr<port::Listener> plain,
                 std::shared_ptr<port::Network::OnAccept> on_accept)
      : on_accept_(std::move(on_accept)), plain_(std::move(plain)) {}
  [[nodiscard]] std::string address() const override { return plain_->address(); }

 private:
  std::shared_ptr<port::Network::OnAccept> on_accept_;
  std::unique_ptr<port::Listener> plain_;
};

class SecureNetwork final : public port::Network {
 public:
  SecureNetwork(port::Executor& executor, port::Network& plain, const Credentials& credentials,
                NetworkOptions options)
      : executor_(executor),
        plain_(plain),
        credentials_(credentials),
        options_(std::move(options)),
        work_(executor, options_.handshake_lane) {}

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override {
    auto user = std::make_shared<OnAccept>(std::move(on_accept));
    OSTRAKA_ASSIGN(auto listener, plain_.listen(address, [this, weak = std::weak_ptr(user)](
                                                             std::unique_ptr<port::Stream> stream) {
      accept(std::move(stream), weak);
    }));
    return std::make_unique<SecureListener>(std::move(listener), std::move(user));
  }

  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    const std::string host(
        options_.verify_servers == PeerVerification::required ? port::host_of(address) : "");
    plain_.connect(
        address, deadline,
        [weak = std::weak_ptr(self_), host, deadline,
         call = std::move(on_connect)](auto stream) mutable {
          const auto self = weak.lock();
          if (self != nullptr && stream.has_value()) {
            (*self)->begin(
                (*self)->called_, std::move(*stream),
                {.is_client = true, .verification = (*self)->options_.verify_servers, .host = host},
                deadline, std::move(call));
          } else if (self != nullptr) {
            call(std::unexpected(std::move(stream).error()));
          }
        });
  }

 private:
  // A handshake in progress.
  struct Handshake {
    std::string peer;
    OnConnect on_end;
    std::shared_ptr<Connection> connection;
    std::unique_ptr<port::Timer> limit;
  };
  using Handshakes = std::map<std::uint64_t, Handshake>;  // oldest first
  struct Refusals {
    base::Instant logged_at;
    std::uint64_t not_logged = 0;
  };

  void accept(std::unique_ptr<port::Stream> stream, std::weak_ptr<OnAccept> user);
  void begin(Handshakes& handshakes, std::unique_ptr<port::Stream> stream, Role role,
             base::Instant deadline, OnConnect on_end);
  static void finish(Handshakes& handshakes, std::uint64_t id, const base::Status& status);
  void log_refusal(const base::Error& reason);

  port::Executor& executor_;
  port::Network& plain_;
  const Credentials& credentials_;
  NetworkOptions options_;
  internal::EncryptionBatch work_;
  Handshakes callers_;
  Handshakes called_;
  std::uint64_t last_id_ = 0;
  std::map<std::string, Refusals> refusals_;  // by reason; there are a few dozen reasons
  // Callbacks of the underlying network hold a weak reference.
  std::shared_ptr<SecureNetwork*> self_ = std::make_shared<SecureNetwork*>(this);
};

void SecureNetwork::accept(std::unique_ptr<port::Stream> stream, std::weak_ptr<OnAccept> user) {
  if (callers_.size() >= options_.handshakes_max) {
    callers_.erase(callers_.begin());
  }
  begin(callers_, std::move(stream), {.is_client = false, .verification = options_.verify_clients},
        executor_.now() + options_.handshake_limit, [this, user = std::move(user)](auto result) {
          if (!result.has_value()) {
            log_refusal(result.error());
          } else if (const auto on_accept = user.lock()) {
            (*on_accept)(std::move(*result));
          }
        });
}

void SecureNetwork::begin(Handshakes& handshakes, std::unique_ptr<port::Stream> stream, Role role,
                          base::Instant deadline, OnConnect on_end) {
  role.application_protocols = options_.application_protocols;
  const std::uint64_t id = ++last_id_;
  Handshake& handshake = handshakes[id];
  handshake.peer = stream->peer_address();
  handshake.on_end = std::move(on_end);
  // The peer transport recognises this text, and allows its next attempt more time.
  handshake.limit = executor_.make_timer([&handshakes, id] {
    finish(handshakes, id, base::fail(base::ErrorCode::deadline_exceeded, "no TLS handshake"));
  });
  handshake.limit->arm(deadline);
  handshake.connection =
      std::make_shared<Connection>(work_, credentials_, std::move(role), std::move(stream));
  // The handshake may finish and erase its entry before this call returns.
  const auto connection = handshake.connection;
  connection->handshake(
      [&handshakes, id](const base::Status& status) { finish(handshakes, id, status); });
}

void SecureNetwork::finish(Handshakes& handshakes, std::uint64_t id, const base::Status& status) {
  auto node = handshakes.extract(id);
  if (node.empty()) {
    return;
  }
  Handshake& ended = node.mapped();
  if (status.has_value()) {
    ended.on_end(std::make_unique<SecureStream>(std::move(ended.connection), ended.peer));
  } else {
    ended.on_end(base::fail(status.error().code, ended.peer + ": " + status.error().context));
  }
}

// Port probes, which only disconnect or time out, are not logged.
void SecureNetwork::log_refusal(const base::Error& reason) {
  if (options_.log == nullptr || reason.code == base::ErrorCode::connection_closed ||
      reason.code == base::ErrorCode::deadline_exceeded) {
    return;
  }
  const base::Instant now = executor_.now();
  const auto [at, is_new] = refusals_.try_emplace(reason.context.substr(reason.context.find(": ")));
  Refusals& same = at->second;
  if (!is_new && now - same.logged_at < options_.log_interval) {
    ++same.not_logged;
    return;
  }
  same.logged_at = now;
  const std::uint64_t others = std::exchange(same.not_logged, 0);
  options_.log("TLS with " + reason.context +
               (others == 0 ? "" : " (and " + std::to_string(others) + " others before)"));
}

}  // namespace

std::unique_ptr<port::Network> make_network(port::Executor& executor, port::Network& plain,
                                            const Credentials& credentials,
                                            NetworkOptions options) {
  return std::make_unique<SecureNetwork>(executor, plain, credentials, std::move(options));
}

}  // namespace ostraka::tls
