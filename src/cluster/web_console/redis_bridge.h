// Runs commands through the node's own Redis front end, which listens on this in-process network.
//
// Each request is a new client connection, so logins, permissions, limits and the audit log apply
// as they do on the Redis port. Threads: one reactor. Ownership: listeners and connections may
// outlive the bridge.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/web_console/command_request.h"
#include "port/executor.h"
#include "port/network.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::web_console {

inline constexpr std::size_t kReplyBytesMax = std::size_t{4} << 20;
inline constexpr std::size_t kBridgedRequestsMax = 16;
// Longer than the front end's own deadline, whose error says more.
inline constexpr base::Duration kBridgeTimeout = base::Duration::seconds(15);

class RedisBridge final : public port::Network {
 public:
  // The replies in RESP2. Errors: busy, shutting_down and permission_denied, if no command has run;
  // too_large, deadline_exceeded and connection_closed, if some may have run.
  using OnReplies = std::move_only_function<void(base::Result<std::string>)>;

  explicit RedisBridge(port::Executor& executor) : executor_(executor) {}

  // `client` is the address that the front end reports for the connection.
  void run(CommandRequest request, std::string client, OnReplies on_replies);

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override;
  // Always fails with `unsupported`.
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override;

 private:
  port::Executor& executor_;
  std::weak_ptr<OnAccept> on_accept_;  // owned by the listener
  std::shared_ptr<std::size_t> running_ = std::make_shared<std::size_t>(0);
};

}  // namespace ostraka::web_console
