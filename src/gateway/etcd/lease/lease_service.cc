#include "gateway/etcd/lease/lease_service.h"

#include "base/budget.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/response_limit.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/etcd/lease/keep_alive_stream.h"
#include "gateway/etcd/lease/lease_id.h"

#include <cstdint>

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
class LeasesCall final : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 private:
  void run(base::ByteView /*message*/) override { list_from(0); }

  void list_from(std::int64_t first_id) {
    send(etcd::CommandKind::lease_step, etcd::encode(etcd::LeaseStepRequest{.first_id = first_id}),
         [this](const Outcome& outcome) { on_step(outcome); });
  }

  void on_step(const Outcome& outcome) {
    etcd::LeaseStepResponse step;
    if (!unpack(outcome, step)) {
      return;
    }
    for (const etcd::LeaseRecord& lease : step.leases) {
      response_.leases.push_back({.id = lease.id});
    }
    const std::size_t bytes = response_.leases.size() * sizeof(etcd::LeaseStatus);
    if (const std::optional<grpc::Status> refusal = hold_response(context(), memory_, bytes)) {
      fail(*refusal);
    } else if (step.next_id != 0) {
      list_from(step.next_id);
    } else {
      response_.header = step.header;
      respond(response_);
    }
  }

  etcd::LeaseLeasesResponse response_;
  base::BudgetShare memory_{context().options.response_budget};
};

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
        "/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", start<LeasesCall>(context_)));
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
