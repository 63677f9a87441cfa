// What the services of one keyspace share. It outlives every service and every call handler.
//
// Threads: one reactor.
#pragma once

#include "etcd/api/messages.h"
#include "gateway/etcd/call/authenticator.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/host.h"
#include "gateway/etcd/options.h"
#include "port/executor.h"
#include "router/router.h"

#include <utility>

namespace ostraka::gateway::etcd_api {

class WatchHub;

struct Context {
  port::Executor& executor;
  router::Router& router;
  Host& host;
  const Options& options;
  Stats& stats;
  KeyspaceClient& client;
  // Set by the constructor of the Auth service. Null: every caller is anonymous.
  Authenticator* authenticator = nullptr;
  WatchHub* watches = nullptr;

  // Adds the fields that the store does not know.
  void complete_header(etcd::ResponseHeader& header) const {
    header.cluster_id = host.cluster_id();
    header.member_id = host.member_id();
  }

  // See Authenticator::identify().
  [[nodiscard]] Pending identify(const grpc::Call& call,
                                 Authenticator::OnIdentity on_identity) const {
    if (authenticator != nullptr) {
      return authenticator->identify(call, std::move(on_identity));
    }
    on_identity(etcd::Caller{});
    return nullptr;
  }
};

}  // namespace ostraka::gateway::etcd_api
