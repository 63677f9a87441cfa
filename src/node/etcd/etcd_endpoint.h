// One address for etcd clients. It serves the keyspace that currently has its name, which may be
// created, dropped and created again while the node runs.
//
// Connections never pass from one keyspace to the next, so no watch or lease continues across a
// reset of the revisions. Threads: one reactor. Ownership: the node's context outlives it.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/etcd/server.h"
#include "gateway/grpc/server.h"
#include "node/etcd/keyspace_host.h"
#include "node/etcd/shared_listener.h"
#include "node/lifecycle/node_context.h"
#include "port/executor.h"

#include <functional>
#include <list>
#include <memory>
#include <string>

namespace ostraka::node {

class EtcdEndpoint {
 public:
  struct Parts {
    NodeContext& node;
    std::string name;  // of the keyspace
    gateway::etcd_api::ServerOptions options;
    std::function<std::string()> metrics_text;
  };
  explicit EtcdEndpoint(Parts parts);
  ~EtcdEndpoint();
  EtcdEndpoint(const EtcdEndpoint&) = delete;
  EtcdEndpoint& operator=(const EtcdEndpoint&) = delete;

  // Errors: as Network::listen.
  [[nodiscard]] base::Status listen(const std::string& address);
  // Changes the server if the keyspace has appeared or gone, or the node was removed. Must not be
  // called from a callback of the server.
  void follow_directory();
  // Call twice a second.
  void tick();
  // Stops listening for good, and calls back when the calls in flight are answered.
  void drain(base::Instant deadline, port::Closure on_drained);

  [[nodiscard]] const std::string& name() const { return parts_.name; }
  [[nodiscard]] const std::string& address() const { return listener_.address(); }
  [[nodiscard]] const std::string& url() const { return url_; }
  [[nodiscard]] bool is_serving() const { return serving_ != nullptr; }
  // Zero while it is not serving.
  [[nodiscard]] gateway::etcd_api::ServerStats stats() const;

 private:
  struct Serving;

  [[nodiscard]] KeyspaceHost::Parts host_parts() const;
  [[nodiscard]] std::string metrics_text() const;
  // None if there is nothing to serve.
  [[nodiscard]] model::KeyspaceId wanted_keyspace() const;
  [[nodiscard]] std::string why_unavailable() const;
  void dismiss_server();

  Parts parts_;
  NodeContext& node_;
  std::string url_;
  bool is_draining_ = false;
  SharedListener listener_;  // before the servers, which use it
  std::unique_ptr<Serving> serving_;
  std::unique_ptr<gateway::grpc::Server> unavailable_;
  std::list<std::unique_ptr<Serving>> dismissed_;  // still draining
};

}  // namespace ostraka::node
