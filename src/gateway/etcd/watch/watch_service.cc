#include "gateway/etcd/watch/watch_service.h"

#include "gateway/etcd/watch/watch_hub.h"

namespace ostraka::gateway::etcd_api {
namespace {

class WatchService final : public Service {
 public:
  explicit WatchService(Context& context)
      : hub_(context.executor, context.router, context.client,
             {.keyspace = context.options.keyspace,
              .cluster_id = context.host.cluster_id(),
              .member_id = context.host.member_id(),
              .progress_interval = context.options.progress_interval}) {
    context.watches = &hub_;
  }

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::WatchRequest, etcd::WatchResponse>(
        "/etcdserverpb.Watch/Watch", "/v3/watch",
        [this](grpc::Call& call) { return hub_.start_stream(call); }));
    methods.back().streams_requests = true;
    methods.back().streams_responses = true;
  }

 private:
  WatchHub hub_;
};

}  // namespace

std::unique_ptr<Service> make_watch_service(Context& context) {
  return std::make_unique<WatchService>(context);
}

}  // namespace ostraka::gateway::etcd_api
