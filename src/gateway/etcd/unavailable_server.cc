#include "gateway/etcd/unavailable_server.h"

#include "gateway/etcd/services.h"

#include <string_view>
#include <utility>

namespace ostraka::gateway::etcd_api {

std::unique_ptr<grpc::Server> make_unavailable_server(const UnavailableParts& parts,
                                                      const std::function<std::string()>& reason) {
  constexpr int kServiceUnavailable = 503;
  auto server =
      std::make_unique<grpc::Server>(parts.executor, parts.http2, parts.options.transport);
  // Only lists the methods and pages. A client would not retry after Unimplemented.
  Services services(parts.executor, parts.router, parts.host, parts.options.services);
  for (grpc::Method method : services.methods()) {
    method.start = [reason](grpc::Call& call) {
      return refuse_call(call, {.code = grpc::Code::unavailable, .message = reason()});
    };
    server->add(std::move(method));
  }
  for (const Page& page : services.pages()) {
    // A failed liveness probe would restart a node that only waits for its cluster.
    const bool is_liveness = page.path == "/livez";
    server->add_page(
        page.path, [reason, is_liveness](std::string_view /*query*/, grpc::PageResponder respond) {
          if (is_liveness) {
            respond({.body = "ok\n"});
          } else {
            respond({.status = kServiceUnavailable, .body = reason() + "\n"});
          }
        });
  }
  return server;
}

}  // namespace ostraka::gateway::etcd_api
