#include "gateway/etcd/lock/lock_service.h"

#include "codec/etcd/lock_messages.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/etcd/kv/range_reader.h"
#include "gateway/etcd/lock/contenders.h"
#include "gateway/etcd/lock/observe_call.h"
#include "gateway/etcd/lock/queue_keys.h"

#include <optional>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr const char* kLockPath = "/v3lockpb.Lock/Lock";
constexpr const char* kCampaignPath = "/v3electionpb.Election/Campaign";

class ContendingCall : public UnaryCall {
 public:
  ContendingCall(Context& context, grpc::Call& call, Contenders* contenders)
      : UnaryCall(context, call), contenders_(contenders) {}

 protected:
  void contend(Bid bid) {
    bid_ = contenders_->contend(std::move(bid), [this](std::expected<Ownership, grpc::Status> won) {
      if (won.has_value()) {
        on_acquired(*std::move(won));
      } else {
        fail(won.error());
      }
    });
  }
  virtual void on_acquired(Ownership ownership) = 0;

 private:
  Contenders* contenders_;
  Pending bid_;
};

class LockCall final : public ContendingCall {
 public:
  using ContendingCall::ContendingCall;

 private:
  void run(base::ByteView message) override {
    if (etcd::LockRequest request; parse(message, request)) {
      contend({.caller = caller(), .name = std::move(request.name), .lease = request.lease});
    }
  }

  void on_acquired(Ownership ownership) override {
    etcd::LockResponse response{.header = ownership.header, .key = std::move(ownership.key)};
    respond(response);
  }
};

class CampaignCall final : public ContendingCall {
 public:
  using ContendingCall::ContendingCall;

 private:
  void run(base::ByteView message) override {
    if (etcd::CampaignRequest request; parse(message, request)) {
      name_ = std::move(request.name);
      contend({.caller = caller(),
               .name = name_,
               .lease = request.lease,
               .value = std::move(request.value)});
    }
  }

  void on_acquired(Ownership ownership) override {
    etcd::CampaignResponse response{.header = ownership.header,
                                    .leader = etcd::LeaderKey{.name = name_,
                                                              .key = std::move(ownership.key),
                                                              .rev = ownership.create_revision,
                                                              .lease = ownership.lease}};
    respond(response);
  }

  std::string name_;
};

class UnlockCall final : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 private:
  void run(base::ByteView message) override {
    etcd::UnlockRequest request;
    if (!parse(message, request)) {
      return;
    }
    send(etcd::CommandKind::delete_range,
         etcd::encode(etcd::DeleteRangeRequest{.key = std::move(request.key)}),
         [this](const Outcome& outcome) {
           if (etcd::DeleteRangeResponse deleted; unpack(outcome, deleted)) {
             etcd::UnlockResponse response{.header = deleted.header};
             respond(response);
           }
         });
  }
};

// A call that changes the leader's key, unless the key was deleted or created again.
class LeaderKeyCall : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 protected:
  // Fails the call and returns false if the request names no leader.
  [[nodiscard]] bool require(const std::optional<etcd::LeaderKey>& leader) {
    if (!leader.has_value()) {
      fail({.code = grpc::Code::unknown, .message = R"("leader" field must be provided)"});
    }
    return leader.has_value();
  }

  void change(const etcd::LeaderKey& leader, etcd::RequestOp operation) {
    etcd::TxnRequest txn;
    txn.compare.push_back(
        {.target = etcd::CompareTarget::create, .key = leader.key, .create_revision = leader.rev});
    txn.success.push_back(std::move(operation));
    send(etcd::CommandKind::txn, etcd::encode(txn), [this](const Outcome& outcome) {
      if (etcd::TxnResponse result; unpack(outcome, result)) {
        on_changed(result);
      }
    });
  }
  virtual void on_changed(const etcd::TxnResponse& result) = 0;
};

class ProclaimCall final : public LeaderKeyCall {
 public:
  using LeaderKeyCall::LeaderKeyCall;

 private:
  void run(base::ByteView message) override {
    if (etcd::ProclaimRequest request; parse(message, request) && require(request.leader)) {
      change(*request.leader, {.request = etcd::PutRequest{.key = request.leader->key,
                                                           .value = std::move(request.value),
                                                           .lease = request.leader->lease}});
    }
  }

  void on_changed(const etcd::TxnResponse& result) override {
    if (!result.succeeded) {
      fail(etcd::Error::election_not_leader);
      return;
    }
    etcd::ProclaimResponse response{.header = result.header};
    respond(response);
  }
};

class ResignCall final : public LeaderKeyCall {
 public:
  using LeaderKeyCall::LeaderKeyCall;

 private:
  void run(base::ByteView message) override {
    if (etcd::ResignRequest request; parse(message, request) && require(request.leader)) {
      change(*request.leader, {.request = etcd::DeleteRangeRequest{.key = request.leader->key}});
    }
  }

  // Resigning twice is not an error.
  void on_changed(const etcd::TxnResponse& result) override {
    etcd::ResignResponse response{.header = result.header};
    respond(response);
  }
};

class LeaderCall final : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 private:
  void run(base::ByteView message) override {
    if (etcd::LeaderRequest request; parse(message, request)) {
      reader_.emplace(context(), caller(),
                      queue_range(request.name, etcd::SortOrder::ascend, /*limit=*/1),
                      /*counts=*/nullptr, [this](const RangeResult& result) { on_read(result); });
    }
  }

  void on_read(const RangeResult& result) {
    if (result.status.code != grpc::Code::ok) {
      fail(result.status);
    } else if (result.response.kvs.empty()) {
      fail(etcd::Error::election_no_leader);
    } else {
      etcd::LeaderResponse response{.header = result.response.header,
                                    .kv = result.response.kvs.front()};
      respond(response);
    }
  }

  std::optional<RangeReader> reader_;
};

class LockService final : public Service {
 public:
  explicit LockService(Context& context) : context_(context), contenders_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::LockRequest, etcd::LockResponse>(
        kLockPath, "/v3/lock/lock", start<LockCall>(context_, &contenders_)));
    methods.push_back(method<etcd::UnlockRequest, etcd::UnlockResponse>(
        "/v3lockpb.Lock/Unlock", "/v3/lock/unlock", start<UnlockCall>(context_)));
    methods.push_back(method<etcd::CampaignRequest, etcd::CampaignResponse>(
        kCampaignPath, "/v3/election/campaign", start<CampaignCall>(context_, &contenders_)));
    methods.push_back(method<etcd::ProclaimRequest, etcd::ProclaimResponse>(
        "/v3electionpb.Election/Proclaim", "/v3/election/proclaim", start<ProclaimCall>(context_)));
    methods.push_back(method<etcd::ResignRequest, etcd::ResignResponse>(
        "/v3electionpb.Election/Resign", "/v3/election/resign", start<ResignCall>(context_)));
    methods.push_back(method<etcd::LeaderRequest, etcd::LeaderResponse>(
        "/v3electionpb.Election/Leader", "/v3/election/leader", start<LeaderCall>(context_)));
    methods.push_back(method<etcd::LeaderRequest, etcd::LeaderResponse>(
        "/v3electionpb.Election/Observe", "/v3/election/observe", start<ObserveCall>(context_)));
    methods.back().streams_responses = true;
  }

  [[nodiscard]] bool may_wait(const grpc::Method& method) const override {
    return method.streams_responses || method.path == kLockPath || method.path == kCampaignPath;
  }

 private:
  Context& context_;
  Contenders contenders_;
};

}  // namespace

std::unique_ptr<Service> make_lock_service(Context& context) {
  return std::make_unique<LockService>(context);
}

}  // namespace ostraka::gateway::etcd_api
