// A small HTTP server for operators and monitoring: health, readiness, metrics, status and the
// admin API.
//
// A connection handles one request at a time; pipelined requests wait, so responses keep their
// order. Handlers may respond asynchronously: the Responder may outlive the call, the connection
// and the server. The number of connections, header and body sizes, and the time to receive a
// request or send a response are bounded. At the connection limit, the longest-idle connection is
// closed.
//
// Threads: one reactor. `executor` and `network` must outlive the server.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/http/http.h"
#include "gateway/memory/client_memory.h"
#include "port/executor.h"
#include "port/network.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::http {

using Request = codec::HttpRequest;  // its views are valid only during the handler call
using Response = codec::HttpResponse;

class Connection;

// Sends the response to one request. If destroyed without responding, it sends 500.
class Responder {
 public:
  using Send = std::move_only_function<void(const Response&)>;

  Responder(Send send, const port::Stream& stream);
  Responder(Responder&& other) noexcept;
  Responder& operator=(Responder&&) = delete;
  Responder(const Responder&) = delete;
  Responder& operator=(const Responder&) = delete;
  ~Responder();
  // Call at most once. Does nothing if the client has disconnected.
  void respond(const Response& response);
  // HOST:PORT of the client.
  [[nodiscard]] const std::string& peer_address() const { return peer_address_; }
  // Whether the client uses TLS.
  [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }
  // Calls `observer` once with the response's status, even if the client has disconnected.
  void observe(std::move_only_function<void(int status)> observer);

 private:
  Send send_;                                    // null after the response or a move
  std::move_only_function<void(int)> observer_;  // likewise
  std::string peer_address_;
  bool is_encrypted_;
};

using Handler = std::move_only_function<void(const Request&, Responder)>;
// Returns true to let the request pass. Otherwise it has responded.
using Filter = std::move_only_function<bool(const Request&, Responder&)>;

struct ServerOptions {
  codec::HttpLimits limits = {};
  // At this limit the longest-idle connection is closed. Higher: more descriptors and memory.
  std::size_t connections_max = 1000;
  // From the first byte of a request to the last; then 408. Shorter: slow links fail. Longer: a
  // partial request holds its memory for longer.
  base::Duration request_timeout = base::Duration::seconds(10);
  // Between requests. Shorter: infrequent clients reconnect each time. Longer: more idle
  // connections.
  base::Duration idle_timeout = base::Duration::seconds(60);
  // Time without progress in sending a response. Shorter: a reader that pauses is disconnected.
  // Longer: an unread response holds its memory for longer.
  base::Duration write_timeout = base::Duration::seconds(30);
  // Budget for partial requests and unread responses. Must outlive the server; null: no budget.
  ClientMemory* memory = nullptr;
};

struct ServerStats {
  std::size_t connections = 0;
  std::uint64_t requests = 0;
  std::uint64_t refused = 0;  // malformed, too large, too slow
};

class Server {
 public:
  Server(port::Executor& executor, port::Network& network, ServerOptions options);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server();

  // A path without a trailing slash is matched exactly; a path that ends with "/" matches
  // everything below it. The GET handler also serves HEAD. The method and path must not be
  // registered yet.
  void route(const std::string& method, const std::string& path, Handler handler);
  // The filter sees every request before it is routed.
  void set_filter(Filter filter) { filter_ = std::move(filter); }

  // Errors as port::Network::listen.
  [[nodiscard]] base::Status start(const std::string& address);
  // Adds a listener on another network, such as a TLS network; start() is optional. Returns the
  // bound address.
  [[nodiscard]] base::Result<std::string> listen(port::Network& network,
                                                 const std::string& address);
  // HOST:PORT of the first listener; empty if there is none.
  [[nodiscard]] std::string address() const;
  // Closes all listeners and connections. Later responses are dropped.
  void stop();
  [[nodiscard]] const ServerStats& stats() const { return stats_; }

 private:
  friend class Connection;
  void accept(std::unique_ptr<port::Stream> stream);
  void dispatch(const Request& request, Responder responder);
  void remove(std::uint64_t id);
  void sweep();

  port::Executor& executor_;
  port::Network& network_;
  ServerOptions options_;
  std::map<std::string, std::map<std::string, Handler>> routes_;  // path, method
  Filter filter_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<Connection>> stopped_;  // kept, because a handler may call stop()
  std::uint64_t next_id_ = 1;
  std::unique_ptr<port::Timer> sweep_;
  ServerStats stats_;
};

struct StandardRoutes {
  std::function<bool()> ready;  // router.ready(); null: never
  // Adds all metrics except the server's own and ostraka_up.
  std::function<void(base::MetricsText&)> metrics;
  std::function<std::string()> status_json;  // null: GET /status is not routed
};

// GET /health (the process answers), /ready (200 or 503), /metrics, /status.
void add_standard_routes(Server& server, StandardRoutes routes);

}  // namespace ostraka::gateway::http
