// Serves an etcd address that has no keyspace. It answers every call with Unavailable and the
// reason, which a closed port could not tell the client.
//
// Threads: one reactor. The executor and the HTTP/2 library must outlive the server.
#pragma once

#include "gateway/etcd/host.h"
#include "gateway/etcd/server.h"
#include "gateway/grpc/server.h"
#include "port/executor.h"
#include "port/http2.h"
#include "routing/router/router.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api {

// What a Server is constructed with. The router and the host are not used after the call.
struct UnavailableParts {
  port::Executor& executor;
  port::Http2& http2;
  router::Router& router;
  Host& host;
  const ServerOptions& options;
};

// `reason` is called for each request.
[[nodiscard]] std::unique_ptr<grpc::Server> make_unavailable_server(
    const UnavailableParts& parts, const std::function<std::string()>& reason);

}  // namespace ostraka::gateway::etcd_api
