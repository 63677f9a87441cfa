#include "gateway/etcd/lease/lease_service.h"

#include "base/budget.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/response_limit.h"
#include "gateway/etcd/call/task_call.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/etcd/lease/keep_alive_stream.h"
#include "gateway/etcd/lease/lease_id.h"

#include <cstdint>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

class GrantCall final : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 private:
  void run(base::ByteView message) override {
    etcd::LeaseGrantRequest request;
    if (!parse(message, request)) {
      return;
    }
    if (request.id == 0) {
      request.id = new_lease_id(context().host);
    }
    forward<etcd::LeaseGrantResponse>(etcd::CommandKind::lease_grant, etcd::encode(request));
  }
};

// Lists every lease that exists throughout the call.
ResponseTask serve_lease_list(TaskCall* call) {
  etcd::LeaseLeasesResponse response;
  base::BudgetShare memory(call->context().options.response_budget);
  etcd::LeaseStepRequest next{.first_id = 0};
  do {
    OSTRAKA_CO_ASSIGN(const auto step, co_await call->execute<etcd::LeaseStepResponse>(
                                           etcd::CommandKind::lease_step, etcd::encode(next)));
    for (const etcd::LeaseRecord& lease : step.leases) {
      response.leases.push_back({.id = lease.id});
    }
    const std::size_t bytes = response.leases.size() * sizeof(etcd::LeaseStatus);
    if (const std::optional<grpc::Status> refusal = hold_response(call->context(), memory, bytes)) {
      co_return std::unexpected(*refusal);
    }
    response.header = step.header;
    next.first_id = step.next_id;
  } while (next.first_id != 0);
  co_return call->encode_response(std::move(response));
}

class LeaseService final : public Service {
 public:
  explicit LeaseService(Context& context) : context_(context) {}

  // The paths under /v3/kv/lease are older, and APISIX still uses them.
  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::LeaseGrantRequest, etcd::LeaseGrantResponse>(
        "/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", start<GrantCall>(context_)));

    methods.push_back(forwarded_method<etcd::LeaseRevokeRequest, etcd::LeaseRevokeResponse>(
        context_, "/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke",
        etcd::CommandKind::lease_revoke));
    methods.back().json_paths.emplace_back("/v3/kv/lease/revoke");

    methods.push_back(method<etcd::LeaseKeepAliveRequest, etcd::LeaseKeepAliveResponse>(
        "/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive",
        start<KeepAliveStream>(context_)));
    methods.back().streams_requests = true;
    methods.back().streams_responses = true;

    methods.push_back(forwarded_method<etcd::LeaseTimeToLiveRequest, etcd::LeaseTimeToLiveResponse>(
        context_, "/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive",
        etcd::CommandKind::lease_time_to_live));
    methods.back().json_paths.emplace_back("/v3/kv/lease/timetolive");

    methods.push_back(method<etcd::LeaseLeasesRequest, etcd::LeaseLeasesResponse>(
        "/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases",
        start<TaskCall>(context_, &serve_lease_list)));
    methods.back().json_paths.emplace_back("/v3/kv/lease/leases");
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<Service> make_lease_service(Context& context) {
  return std::make_unique<LeaseService>(context);
}

}  // namespace ostraka::gateway::etcd_api
