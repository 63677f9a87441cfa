// The etcd v3 API of one keyspace on one address: gRPC, the JSON gateway and the health pages.
//
// Threads: one reactor. The executor, the HTTP/2 library, the router, the host and the networks
// must outlive the server.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/etcd/host.h"
#include "gateway/etcd/options.h"
#include "gateway/etcd/watch/watch_hub.h"
#include "gateway/grpc/server.h"
#include "port/executor.h"
#include "port/http2.h"
#include "port/network.h"
#include "port/task/task_group.h"
#include "routing/router/router.h"

#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api {

class Services;

struct ServerOptions {
  Options services = {};
  grpc::ServerOptions transport = {};
};

struct ServerStats {
  Stats services;
  grpc::ServerStats transport;
  WatchStats watches;
};

class Server {
 public:
  Server(port::Executor& executor, port::Http2& http2, router::Router& router, Host& host,
         const ServerOptions& options);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  // Closes the listeners and connections. Runs no callback.
  ~Server();

  // May be called for several networks. Returns the bound address; errors as Network::listen.
  [[nodiscard]] base::Result<std::string> listen(port::Network& network,
                                                 const std::string& address);
  // Stops listening, and ends streams and lock waits with "server stopped", so that their clients
  // go to another node. Calls `on_drained` in a separate turn when the other calls are answered, at
  // `deadline` at the latest. The callback may destroy the server.
  void drain(base::Instant deadline, port::Closure on_drained);
  [[nodiscard]] ServerStats stats() const;

 private:
  void check_drained();

  port::Executor& executor_;
  std::unique_ptr<Services> services_;
  grpc::Server transport_;  // after the services, because its handlers use them
  base::Instant drain_deadline_;
  port::Closure on_drained_;
  std::unique_ptr<port::Timer> drain_timer_;
  port::TaskGroup catch_up_{executor_};
};

}  // namespace ostraka::gateway::etcd_api
