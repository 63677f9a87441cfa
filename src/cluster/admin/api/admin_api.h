// The entry point for requests about keyspaces, shards, nodes and standby replication that reach
// the leader of the meta shard. A request that arrives before a new cluster has raised its version
// is deferred briefly.
//
// Threads: one reactor. Ownership: the parts that it is given outlive it.
#pragma once

#include "base/time.h"
#include "cluster/admin/api/change_stream_requests.h"
#include "cluster/admin/api/history_requests.h"
#include "cluster/admin/api/request_dispatcher.h"
#include "cluster/agent/shard_agent.h"
#include "cluster/controller/control_plane.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::standby {
class Service;
}  // namespace ostraka::standby

namespace ostraka::admin {

class CacheRequests;  // cache_requests.h

class AdminApi {
 public:
  AdminApi(port::Executor& executor, store::Store& store, cluster::ShardAgent& agent,
           cluster::ControlPlane& control, standby::Service& standby,
           const multi_leader::Service& sites);
  ~AdminApi();

  // As CacheRequests::handle().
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

  port::Executor& executor_;
  store::Store& store_;
  standby::Service& standby_;
  RequestDispatcher requests_;
  HistoryRequests history_requests_;
  ChangeStreamRequests change_stream_requests_;
  std::unique_ptr<CacheRequests> cache_requests_;
  std::vector<Deferred> deferred_;
};

}  // namespace ostraka::admin
