// Serves an etcd address that has no keyspace. It answers every call with Unavailable and the
// reason, which a closed port could not tell the client.
//
// Threads: one reactor. The node's context outlives it.
#pragma once

#include "gateway/etcd/host.h"
#include "gateway/grpc/server.h"
#include "node/lifecycle/node_context.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::node {

// `reason` is called for each request. `host` is not used after the call.
[[nodiscard]] std::unique_ptr<gateway::grpc::Server> make_unavailable_server(
    NodeContext& node, gateway::etcd_api::Host& host, const gateway::grpc::ServerOptions& options,
    const std::function<std::string()>& reason);

}  // namespace ostraka::node
