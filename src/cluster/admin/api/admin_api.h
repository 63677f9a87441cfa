// The entry point for requests about keyspaces, shards, nodes and standby replication that reach
// the leader of the meta shard. A request that arrives before a new cluster has raised its version
// is deferred briefly.
//
// Threads: one reactor. Ownership: the parts that it is given outlive it.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_agent.h"
#include "cluster/controller/control_plane.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::multi_leader {
class Service;
}  // namespace ostraka::multi_leader

namespace ostraka::standby {
class Service;
}  // namespace ostraka::standby

namespace ostraka::admin {

class RequestContext;  // request_context.h

// The request whose body consists of the lines of gateway/auth/user_changes.h. It has no HTTP path.
inline constexpr const char* kChangeUsers = "user/change";

class AdminApi {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  AdminApi(port::Executor& executor, store::Store& store, cluster::ShardAgent& agent,
           cluster::ControlPlane& control, standby::Service& standby,
           const multi_leader::Service& sites);
  ~AdminApi();

  // `what` is the HTTP path after "/admin/". `body` and the reply are JSON. Requires that this node
  // leads the meta shard. Every request gets a reply within a bounded time.
  void handle(const std::string& what, const std::string& body, OnReply on_reply);
  // Runs the deferred requests if the cluster version allows keyspaces. Otherwise fails those whose
  // deadline has passed.
  void run_deferred(bool supports_keyspaces);
  void stop();

 private:
  struct Deferred {
    std::string what;
    std::string body;
    OnReply on_reply;
    base::Instant deadline;
  };

  void dispatch(const std::string& what, const std::string& body, OnReply on_reply);

  std::vector<Deferred> deferred_;
  std::unique_ptr<RequestContext> context_;  // owns the running requests
};

}  // namespace ostraka::admin
