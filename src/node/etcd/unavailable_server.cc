#include "node/etcd/unavailable_server.h"

#include "gateway/etcd/services.h"

#include <string_view>
#include <utility>

namespace ostraka::node {

std::unique_ptr<gateway::grpc::Server> make_unavailable_server(
    NodeContext& node, gateway::etcd_api::Host& host, const gateway::grpc::ServerOptions& options,
    const std::function<std::string()>& reason) {
  namespace grpc = gateway::grpc;
  constexpr int kServiceUnavailable = 503;
  port::Executor& executor = node.environment.executor;
  auto server = std::make_unique<grpc::Server>(executor, *node.environment.http2, options);
  // Only lists the methods and pages. A client would not retry after Unimplemented.
  gateway::etcd_api::Services services(executor, *node.parts.router(), host,
                                       {.secrets = node.environment.secrets});
  for (grpc::Method method : services.methods()) {
    method.start = [reason](grpc::Call& call) {
      return gateway::etcd_api::refuse_call(call,
                                            {.code = grpc::Code::unavailable, .message = reason()});
    };
    server->add(std::move(method));
  }
  for (const gateway::etcd_api::Page& page : services.pages()) {
    // A failed liveness probe would restart a node that only waits for its cluster.
    const bool is_liveness = page.path == "/livez";
    server->add_page(page.path, [reason, is_liveness](std::string_view /*query*/,
                                                      grpc::PageResponder respond) {
      respond(is_liveness
                  ? codec::HttpResponse{.body = "ok\n"}
                  : codec::HttpResponse{.status = kServiceUnavailable, .body = reason() + "\n"});
    });
  }
  return server;
}

}  // namespace ostraka::node
