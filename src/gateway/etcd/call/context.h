// What the services of one keyspace share. It outlives every service and every call handler.
//
// Threads: one reactor.
#pragma once

#include "codec/etcd/messages.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/host.h"
#include "gateway/etcd/options.h"
#include "port/executor.h"
#include "routing/router/router.h"

namespace ostraka::gateway::etcd_api {

class WatchHub;

struct Context {
  port::Executor& executor;
  router::Router& router;
  Host& host;
  const Options& options;
  Stats& stats;
  KeyspaceClient& client;
  WatchHub* watches = nullptr;  // set by the constructor of the Watch service

  // Adds the fields that the store does not know.
  void complete_header(etcd::ResponseHeader& header) const {
    header.cluster_id = host.cluster_id();
    header.member_id = host.member_id();
  }
};

}  // namespace ostraka::gateway::etcd_api
