// One connection of the link. It connects, logs in, and carries one request at a time.
//
// Threads: one reactor. Destruction resets the connection and runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/link/login.h"
#include "codec/standby/link_reply.h"
#include "port/executor.h"
#include "port/network.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::link {

class LinkConnection final : private port::StreamHandler {
 public:
  // Receives the reply to the request, or the reason why the connection cannot be used further,
  // which may also happen while it is idle. It runs in a turn of its own, and may destroy the
  // connection.
  using OnResult = std::function<void(base::Result<codec::LinkReply>)>;

  // The references outlive the connection.
  LinkConnection(port::Executor& executor, port::Network& network, const Login& login,
                 std::string address, OnResult on_result);
  ~LinkConnection() override;

  // Requires that the previous request has its reply. With `waits_for_progress`, a reply that is
  // still arriving outlasts the deadline.
  void send(std::string_view command, std::string request, base::Instant deadline,
            bool waits_for_progress);

  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] bool is_reusable() const { return is_open_ && !result_.has_value(); }

 private:
  std::size_t on_bytes(base::ByteView bytes) override;
  void on_closed(const base::Error& reason) override;

  void on_connected(base::Result<std::unique_ptr<port::Stream>> stream);
  void on_reply(codec::LinkReply reply);
  void write_request();
  void finish(base::Result<codec::LinkReply> result);
  void drop_stream();
  void on_timer();

  port::Executor& executor_;
  port::Network& network_;
  const Login& login_;
  const std::string address_;
  const OnResult on_result_;
  const std::unique_ptr<port::Timer> timer_;  // the deadline, the idle limit, or a pending result
  std::unique_ptr<port::Stream> stream_;
  codec::LinkReplyReader reader_;
  std::string_view command_;  // a literal
  std::string request_;       // until it is written
  base::Instant deadline_;
  bool is_open_ = false;
  bool has_received_ = false;
  bool waits_for_progress_ = false;
  bool is_logging_in_ = false;
  bool awaits_reply_ = false;
  std::optional<base::Result<codec::LinkReply>> result_;  // until it is delivered
  port::TaskGroup tasks_{executor_};
};

}  // namespace ostraka::link
