// Maps the path of an administrative request to its handler.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/access_requests.h"
#include "cluster/admin/api/keyspace_requests.h"
#include "cluster/admin/api/node_requests.h"
#include "cluster/admin/api/request_context.h"
#include "cluster/admin/api/settings_requests.h"
#include "cluster/admin/api/shard_requests.h"
#include "cluster/admin/api/site_requests.h"
#include "cluster/admin/api/store_requests.h"

#include <map>
#include <string>
#include <string_view>

namespace ostraka::admin {

class RequestDispatcher {
 public:
  RequestDispatcher(const RequestContext::Parts& parts, const multi_leader::Service& sites);

  // `what` is the HTTP path after "/admin/". `body` and the reply are JSON. Requires that this node
  // leads the meta shard. Every request gets a reply within a bounded time.
  void handle(const std::string& what, const std::string& body, OnReply on_reply);
  void stop();

 private:
  RequestContext context_;
  KeyspaceRequests keyspaces_;
  ShardRequests shards_;
  NodeRequests nodes_;
  SettingsRequests settings_;
  SiteRequests sites_;
  AccessRequests access_{context_};
  StoreRequests stores_{context_};
  std::map<std::string_view, RequestContext::Handler> queries_;
  std::map<std::string_view, RequestContext::Handler> changes_;  // may write to the directory
};

}  // namespace ostraka::admin
