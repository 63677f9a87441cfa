#include "gateway/etcd/health/health_service.h"

#include "codec/etcd/cluster_messages.h"
#include "gateway/etcd/call/unary_call.h"

namespace ostraka::gateway::etcd_api {
namespace {

class HealthCall final : public UnaryCall {
 public:
  HealthCall(Context& context, grpc::Call& call, bool is_watch)
      : UnaryCall(context, call), is_watch_(is_watch) {}

 private:
  void run(base::ByteView message) override {
    etcd::HealthCheckRequest request;
    if (!parse(message, request)) {
      return;
    }
    // The empty name means the whole server.
    const bool is_known = request.service.empty();
    // A stream gets no second message, so it could not report a promotion.
    const auto status = !is_watch_ && context().options.is_standby()
                            ? etcd::ServingStatus::not_serving
                            : etcd::ServingStatus::serving;
    const std::string response = etcd::encode(etcd::HealthCheckResponse{
        .status = is_known ? status : etcd::ServingStatus::service_unknown});
    if (is_watch_) {
      call().send(response);  // the stream stays open until the node drains
    } else if (is_known) {
      respond_encoded(response);
    } else {
      fail({.code = grpc::Code::not_found, .message = "unknown service"});
    }
  }

  bool is_watch_;
};

class HealthService final : public Service {
 public:
  explicit HealthService(Context& context) : context_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back({.path = "/grpc.health.v1.Health/Check",
                       .start = start<HealthCall>(context_, /*is_watch=*/false)});
    methods.push_back({.path = "/grpc.health.v1.Health/Watch",
                       .streams_responses = true,
                       .start = start<HealthCall>(context_, /*is_watch=*/true)});
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<Service> make_health_service(Context& context) {
  return std::make_unique<HealthService>(context);
}

}  // namespace ostraka::gateway::etcd_api
