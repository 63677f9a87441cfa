#include "cluster/web_console/redis_bridge.h"

#include "port/task/task_group.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

namespace ostraka::web_console {
namespace {

constexpr std::string_view kOkReply = "+OK\r\n";

// The client's side of one connection. It calls the front end only from its own turn, as a socket
// would.
class Exchange final : public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(port::Executor& executor, CommandRequest request, RedisBridge::OnReplies on_replies)
      : executor_(executor),
        request_(std::move(request)),
        on_replies_(std::move(on_replies)),
        timer_(executor.make_timer([this] {
          finish(base::fail(base::ErrorCode::deadline_exceeded,
                            "no reply in time; the commands may have run"));
        })) {}

  void start(port::StreamHandler& handler) {
    handler_ = &handler;
    timer_->arm(executor_.now() + kBridgeTimeout);
    send_next();
  }

  void pause(bool is_paused) {
    is_paused_ = is_paused;
    if (!is_paused) {
      post_delivery();
    }
  }

  void receive(base::ByteView bytes) {
    if (!on_replies_) {
      return;
    }
    if (output_.size() + bytes.size() > kReplyBytesMax) {
      finish(base::fail(base::ErrorCode::too_large,
                        fmt::format("the command has run, but its reply is larger than {} MiB: ask "
                                    "for a part, or use redis-cli",
                                    kReplyBytesMax >> 20U)));
      return;
    }
    output_.append(bytes);
    if (is_setting_up() && output_.ends_with("\r\n")) {
      take_setup_reply();
    }
  }

  // The front end has closed the connection, normally because it has reached QUIT.
  void on_closed() {
    handler_ = nullptr;
    if (!is_setting_up() && output_.ends_with(kOkReply)) {
      output_.resize(output_.size() - kOkReply.size());
      finish(std::move(output_));
    } else {
      finish(base::fail(base::ErrorCode::connection_closed,
                        "the node closed the connection; the commands may have run"));
    }
  }

 private:
  [[nodiscard]] bool is_setting_up() const { return step_ < request_.setup.size(); }

  void send_next() {
    input_ += is_setting_up() ? request_.setup[step_] : request_.commands;
    post_delivery();
  }

  // After a failed AUTH or SELECT, the commands would run as another user or in another database.
  void take_setup_reply() {
    if (output_ != kOkReply) {
      finish(base::fail(base::ErrorCode::permission_denied, output_.substr(1, output_.size() - 3)));
      return;
    }
    output_.clear();
    ++step_;
    send_next();
  }

  // The front end may destroy its stream during the delivery.
  void post_delivery() {
    tasks_.post([this] { shared_from_this()->deliver(); });
  }

  void deliver() {
    if (handler_ == nullptr) {
      return;
    }
    if (!on_replies_) {
      std::exchange(handler_, nullptr)->on_closed(base::Error{base::ErrorCode::cancelled, ""});
    } else if (!is_paused_ && !input_.empty()) {
      // A reply during the call may append the next step to input_.
      const std::string presented = std::exchange(input_, {});
      const std::size_t used = handler_->on_bytes(presented);
      input_.insert(0, presented, used);
    }
  }

  void finish(base::Result<std::string> result) {
    if (on_replies_) {
      timer_->disarm();
      std::exchange(on_replies_, nullptr)(std::move(result));
      post_delivery();
    }
  }

  port::Executor& executor_;
  CommandRequest request_;
  RedisBridge::OnReplies on_replies_;  // null when finished
  std::unique_ptr<port::Timer> timer_;
  port::StreamHandler* handler_ = nullptr;  // null when closed
  std::size_t step_ = 0;
  std::string input_;
  std::string output_;
  bool is_paused_ = false;
  port::TaskGroup tasks_{executor_};
};

// The front end's side of one connection.
class BridgedStream final : public port::Stream {
 public:
  BridgedStream(std::shared_ptr<Exchange> exchange, std::string client)
      : exchange_(std::move(exchange)), client_(std::move(client)) {}
  ~BridgedStream() override { exchange_->on_closed(); }
  BridgedStream(const BridgedStream&) = delete;
  BridgedStream& operator=(const BridgedStream&) = delete;

  void start(port::StreamHandler& handler) override { exchange_->start(handler); }
  void write(base::ByteView bytes) override { exchange_->receive(bytes); }
  void write(base::Buffer buffer) override { exchange_->receive(buffer.view()); }
  [[nodiscard]] std::size_t pending_bytes() const override { return 0; }
  [[nodiscard]] base::Instant partly_taken_at() const override { return {}; }
  void pause_reading() override { exchange_->pause(true); }
  void resume_reading() override { exchange_->pause(false); }
  void close() override { exchange_->on_closed(); }
  void abort() override { exchange_->on_closed(); }
  [[nodiscard]] std::string peer_address() const override { return client_; }

 private:
  std::shared_ptr<Exchange> exchange_;
  std::string client_;
};

class BridgeListener final : public port::Listener {
 public:
  explicit BridgeListener(std::shared_ptr<port::Network::OnAccept> on_accept)
      : on_accept_(std::move(on_accept)) {}
  [[nodiscard]] std::string address() const override { return {}; }

 private:
  std::shared_ptr<port::Network::OnAccept> on_accept_;
};

}  // namespace

void RedisBridge::run(CommandRequest request, std::string client, OnReplies on_replies) {
  const std::shared_ptr<OnAccept> on_accept = on_accept_.lock();
  if (on_accept == nullptr) {
    on_replies(base::fail(base::ErrorCode::shutting_down, "the node is stopping"));
    return;
  }
  if (*running_ >= kBridgedRequestsMax) {
    on_replies(base::fail(base::ErrorCode::busy, "too many console commands are running"));
    return;
  }
  ++*running_;
  // Posted, because a response may start the next request while the front end is on the stack.
  OnReplies counted = [&executor = executor_, running = running_,
                       next = std::move(on_replies)](base::Result<std::string> result) mutable {
    --*running;
    executor.post([done = std::move(next), replies = std::move(result)]() mutable {
      done(std::move(replies));
    });
  };
  (*on_accept)(std::make_unique<BridgedStream>(
      std::make_shared<Exchange>(executor_, std::move(request), std::move(counted)),
      std::move(client)));
}

base::Result<std::unique_ptr<port::Listener>> RedisBridge::listen(const std::string& /*address*/,
                                                                  OnAccept on_accept) {
  auto shared = std::make_shared<OnAccept>(std::move(on_accept));
  on_accept_ = shared;
  return std::make_unique<BridgeListener>(std::move(shared));
}

void RedisBridge::connect(const std::string& /*address*/, base::Instant /*deadline*/,
                          OnConnect on_connect) {
  executor_.post([done = std::move(on_connect)]() mutable {
    done(base::fail(base::ErrorCode::unsupported, "the bridge only accepts connections"));
  });
}

}  // namespace ostraka::web_console
