// A server for gRPC, its JSON gateway with WebSocket, and plain HTTP pages, all on one port.
// README.md lists the limits.
//
// Threads: one reactor. The executor, the HTTP/2 library and the networks must outlive the server.
// So must everything that a CallHandler uses, unless stop() has been called.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/http/http.h"
#include "gateway/admission/admission.h"
#include "gateway/grpc/call.h"
#include "gateway/grpc/method_stats.h"
#include "gateway/memory/client_memory.h"
#include "port/executor.h"
#include "port/http2.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::grpc {

// Sends a page, at once or later. Does nothing if the client or the server is gone. If it is
// destroyed without a call, the client gets status 500.
using PageResponder = std::move_only_function<void(const codec::HttpResponse&)>;
// `query` is the part of the target after '?', and is valid only during the call.
using PageHandler = std::function<void(std::string_view query, PageResponder respond)>;

struct CallEvent {
  const Call& call;
  std::string_view path;
  std::string_view target;  // as set by the handler
  const Status* status;     // null: the call starts
};

struct ServerOptions {
  // At this limit a new connection replaces the longest-idle one that has no call, or is refused.
  std::size_t connections_max = 10'000;
  // Calls on one HTTP/2 connection. Lower: a client with many watches waits for a free stream.
  std::uint32_t streams_max = 10'000;
  // A request message, as protobuf. It is the limit of etcd's clients.
  std::size_t message_bytes_max = 2U << 20;
  // Request bytes of one connection that no handler has received yet.
  std::size_t request_bytes_max = 64U << 20;
  // Until a request's headers, and the message of a call that takes only one, have arrived.
  base::Duration request_timeout = base::Duration::seconds(30);
  // For a connection without a call. Shorter: infrequent clients reconnect each time.
  base::Duration idle_timeout = base::Duration::seconds(300);
  // For a socket that accepts no bytes. Longer: unread responses hold their memory for longer.
  base::Duration write_timeout = base::Duration::seconds(60);
  // Budget for partial requests and unread responses. Must outlive the server; null: no budget.
  ClientMemory* memory = nullptr;
  // The keyspace that the calls use. Both must outlive the server; null: calls never wait.
  Admission* admission = nullptr;
  KeyspaceAccount* account = nullptr;
  // Called when a call starts, and when it finishes unless its client has cancelled it. May be
  // null.
  std::function<void(const CallEvent&)> observer = {};
};

struct ServerStats {
  std::size_t connections = 0;
  std::size_t open_calls = 0;      // that have a handler and are not finished
  std::uint64_t calls = 0;         // started, over gRPC or JSON
  std::uint64_t failed_calls = 0;  // finished with a code other than ok
  std::uint64_t refused = 0;  // requests and connections: malformed, too large, too slow, too many
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::vector<MethodStats> methods = {};  // in the order of add(); unknown methods are not counted
};

class Server {
 public:
  Server(port::Executor& executor, port::Http2& http2, ServerOptions options);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server();  // stops

  // No path may be registered yet.
  void add(Method method);
  // Serves GET and HEAD of exactly this path, such as "/version".
  void add_page(const std::string& path, PageHandler handler);

  // May be called for several networks. Returns the bound address; errors as Network::listen.
  [[nodiscard]] base::Result<std::string> listen(port::Network& network,
                                                 const std::string& address);
  // Stops listening and tells clients to go elsewhere. Streaming calls end with `unavailable` and
  // `message`, because they may never end by themselves. Unary calls continue, and each connection
  // closes after its last call, so stats().connections falls to zero.
  void drain(const std::string& message = "the server is stopping");
  // Closes all listeners and connections, and destroys all handlers. Must not be called from a
  // handler.
  void stop();
  [[nodiscard]] const ServerStats& stats() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::gateway::grpc
