// The Redis front end of a node: serves RESP2 and RESP3 on port::Network and executes commands
// through router::Router.
//
// One Server per reactor; everything runs on that reactor's thread. The executor, network, router
// and ServerInfo must outlive the server. A connection's replies are in request order, and each
// request sees the effects of earlier requests. The limits are in options.h.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/memory/client_memory.h"
#include "gateway/resp/cluster_link.h"
#include "gateway/resp/options.h"
#include "gateway/resp/server_info.h"
#include "gateway/resp/statistics.h"
#include "port/executor.h"
#include "port/network.h"
#include "port/task/task.h"
#include "routing/router/router.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// An entry of the slow log without its arguments, which not every operator may see.
struct SlowCommandRecord {
  std::string_view name;
  std::uint32_t database = 0;
  std::int64_t unix_seconds = 0;
  std::int64_t microseconds = 0;
};

class Server {
 public:
  Server(port::Executor& executor, port::Network& network, router::Router& router, Options options,
         ServerInfo& info);
  // Drops open connections. Call drain() first for a graceful shutdown.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Listens on HOST:PORT (port 0: any). Errors: those of Network::listen.
  [[nodiscard]] base::Status start(const std::string& address);
  // Adds a listener on another network, such as a TLS network; start() is optional. Returns the
  // bound address.
  [[nodiscard]] base::Result<std::string> listen(port::Network& network,
                                                 const std::string& address);
  // The address of the first listener; empty before listening and after drain().
  [[nodiscard]] std::string address() const;
  // Graceful shutdown; call at most once. Stops accepting connections, and calls back when the last
  // connection has closed. Commands in flight finish and are answered. New commands get TRYAGAIN
  // (not executed), and their connection is then closed. An idle connection is closed after
  // Options::drain_grace. At `until`, commands still in flight get UNKNOWN (writes) or TRYAGAIN
  // (reads), and unread replies are dropped.
  void drain(base::Instant until, port::Closure on_drained);

  // The node was removed from its cluster. Idle, blocked and subscribed connections are closed, and
  // from now on every command is answered with TRYAGAIN and the reason.
  void retire();

  // Closes every connection. Commands in flight get no reply.
  void disconnect_clients();

  // Call whenever the router's view of databases 0 to 15 may have changed.
  void refresh_databases();
  // Call periodically while ServerInfo::check_access() refuses anything. Unblocks those clients.
  void end_forbidden_waits();
  // Call when Channels::is_muted() has become false. Resumes the waiting subscriptions.
  void on_unmuted();
  // `link` must outlive the server. Without it, administrative commands cover only this server.
  void link_to_cluster(ClusterLink& link);
  // Puts what ClusterLink::store_parameters() has stored into effect.
  void apply_parameters(const Parameters& parameters);
  // Runs a command of ClusterLink::control_clients(). Returns the number of clients killed.
  std::uint64_t control_clients(const std::vector<std::string>& words);
  // After a CLIENT PAUSE at that time: waits a few seconds for the earlier writes. False if one of
  // them may still be applied.
  port::Task<bool> finish_writes(base::Instant paused_at);
  // Applies to later AUTH and HELLO commands. Authenticated clients stay authenticated.
  void change_password(std::string password);

  [[nodiscard]] const Statistics& statistics() const;
  [[nodiscard]] std::vector<SlowCommandRecord> slow_commands() const;
  // The client memory budget. Other front ends of the node may share it.
  [[nodiscard]] ClientMemory& memory();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::gateway::resp
