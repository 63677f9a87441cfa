#include "gateway/grpc/internal/dispatch.h"

#include "gateway/grpc/internal/connection.h"
#include "gateway/grpc/internal/json_wire.h"
#include "gateway/grpc/internal/server_call.h"
#include "port/task/task_group.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

// A request for a page. Its responder may outlive it.
class PageRequest final : public ExchangeHandler {
 public:
  explicit PageRequest(Exchange& exchange)
      : exchange_(exchange), tasks_(exchange.connection().context().executor) {}

  [[nodiscard]] PageResponder responder() {
    return Responder(tasks_.guard([this](const codec::HttpResponse& response) {
      if (exchange_.connection().is_open()) {
        exchange_.respond(response);
      }
    }));
  }

 private:
  class Responder {
   public:
    explicit Responder(PageResponder send) : send_(std::move(send)) {}
    Responder(Responder&& other) noexcept : send_(std::exchange(other.send_, nullptr)) {}
    ~Responder() { (*this)({.status = 500, .body = "no answer\n"}); }

    void operator()(const codec::HttpResponse& response) {
      if (send_ != nullptr) {
        std::exchange(send_, nullptr)(response);
      }
    }

   private:
    PageResponder send_;
  };

  Exchange& exchange_;
  port::TaskGroup tasks_;
};

// "application/grpc-web" is another protocol.
bool is_grpc(const Exchange& exchange) {
  const std::string_view type = exchange.head().find("content-type");
  if (!exchange.is_http2() || !type.starts_with(kGrpcContentType)) {
    return false;
  }
  const std::string_view rest = type.substr(kGrpcContentType.size());
  return rest.empty() || rest.front() == '+' || rest.front() == ';';
}

std::nullptr_t refuse_request(Exchange& exchange, int http_status, const Status& status) {
  ++exchange.connection().context().stats.refused;
  exchange.respond(is_grpc(exchange) ? grpc_status_response(status)
                                     : json_error(http_status, status));
  return nullptr;
}

std::unique_ptr<ExchangeHandler> started(std::unique_ptr<ServerCall> call) {
  call->start();
  return call;
}

std::unique_ptr<ExchangeHandler> dispatch_grpc(Exchange& exchange, std::string_view path) {
  const Context& context = exchange.connection().context();
  const auto method = context.methods.find(path);
  if (method == context.methods.end()) {
    // Clients probe for newer methods, so this does not count as a refusal.
    exchange.respond(
        grpc_status_response({Code::unimplemented, "unknown method " + std::string(path)}));
    return nullptr;
  }
  const std::string_view encoding = exchange.head().find("grpc-encoding");
  if (!encoding.empty() && encoding != "identity") {
    return refuse_request(exchange, 501,
                          {Code::unimplemented, "grpc: compression is not supported"});
  }
  return started(make_grpc_call(exchange, method->second));
}

}  // namespace

std::unique_ptr<ExchangeHandler> dispatch(Exchange& exchange) {
  const RequestHead& head = exchange.head();
  if (head.is_too_large()) {
    return refuse_request(exchange, 431,
                          {Code::resource_exhausted, "the request's headers exceed 16 KiB"});
  }
  const std::string_view verb = head.find(":method");
  const std::string_view target = head.find(":path");
  const bool is_post = verb == "POST";
  // Any web page can make a browser send a POST to a reachable address, and a keyspace without
  // users has no other defence. Browsers add Origin to every POST, and no page here sends one.
  if (is_post && !head.find("origin").empty()) {
    return refuse_request(exchange, 403,
                          {Code::permission_denied, "requests from web pages are not allowed"});
  }
  if (is_post && is_grpc(exchange)) {
    return dispatch_grpc(exchange, target);
  }
  const Context& context = exchange.connection().context();
  const std::string_view path = target.substr(0, target.find('?'));
  const auto method = context.json_methods.find(path);
  const bool is_method = method != context.json_methods.end();
  if (is_method && is_post) {
    return started(make_json_call(exchange, *method->second));
  }
  const auto page = context.pages.find(path);
  const bool is_page = page != context.pages.end();
  if (is_page && (verb == "GET" || verb == "HEAD")) {
    auto request = std::make_unique<PageRequest>(exchange);
    page->second(target.substr(std::min(path.size() + 1, target.size())), request->responder());
    return request;
  }
  codec::HttpResponse response = json_error(404, {Code::not_found, "Not Found"});
  if (is_method || is_page) {
    response = json_error(405, {Code::unimplemented, "Method Not Allowed"});
    response.headers = {{"allow", is_method ? "POST" : "GET, HEAD"}};
  }
  exchange.respond(response);
  return nullptr;
}

}  // namespace ostraka::gateway::grpc
