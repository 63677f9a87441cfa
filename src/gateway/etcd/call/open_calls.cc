#include "gateway/etcd/call/open_calls.h"

#include "base/assert.h"
#include "gateway/etcd/call/service.h"

#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr base::Duration kLeaderCheckInterval = base::Duration::milliseconds(500);

}  // namespace

// Keeps a call in waiting_ for as long as its handler exists.
class OpenCalls::Registration final : public grpc::CallHandler {
 public:
  Registration(OpenCalls& owner, Waiting waiting, std::unique_ptr<grpc::CallHandler> handler)
      : owner_(owner),
        id_(++owner.last_id_),
        needs_leader_(waiting.needs_leader),
        handler_(std::move(handler)) {
    owner_.waiting_.emplace(id_, waiting);
    if (needs_leader_ && ++owner_.needing_leader_ == 1) {
      owner_.check_leader_later();
    }
  }
  ~Registration() override {
    owner_.waiting_.erase(id_);
    owner_.needing_leader_ -= needs_leader_ ? 1 : 0;
  }

  void on_message(base::ByteView message) override { handler_->on_message(message); }
  void on_half_close() override { handler_->on_half_close(); }
  void on_writable() override { handler_->on_writable(); }

 private:
  OpenCalls& owner_;
  std::uint64_t id_;
  bool needs_leader_;
  std::unique_ptr<grpc::CallHandler> handler_;
};

OpenCalls::OpenCalls(Context& context)
    : context_(context), timer_(context.executor.make_timer([this] { check_leader(); })) {}

OpenCalls::~OpenCalls() { OSTRAKA_ASSERT(waiting_.empty(), "a handler outlives the services"); }

void OpenCalls::guard(grpc::Method& method, bool may_wait) {
  method.start = [this, may_wait, start_call = std::move(method.start)](
                     grpc::Call& call) -> std::unique_ptr<grpc::CallHandler> {
    const bool needs_leader = call.metadata("hasleader") == "true";
    if (const std::optional<grpc::Status> status = refusal(call, needs_leader)) {
      ++context_.stats.refused;
      return refuse_call(call, *status);
    }
    std::unique_ptr<grpc::CallHandler> handler = start_call(call);
    if (!may_wait) {
      return handler;
    }
    return std::make_unique<Registration>(
        *this, Waiting{.call = &call, .needs_leader = needs_leader}, std::move(handler));
  };
}

void OpenCalls::drain() {
  is_draining_ = true;
  const grpc::Status stopped = status_of(etcd::Error::stopped);
  for (const auto& [id, waiting] : waiting_) {
    waiting.call->finish(stopped);
  }
}

std::optional<grpc::Status> OpenCalls::refusal(const grpc::Call& call, bool needs_leader) {
  if (const auto& names = context_.options.client_names;
      !names.empty() && !names.contains(call.common_name())) {
    return grpc::Status{.code = grpc::Code::permission_denied,
                        .message =
                            "ostraka: the common name of the client's certificate is not in this "
                            "node's --etcd-client-names"};
  }
  if (is_draining_) {
    return status_of(etcd::Error::stopped);
  }
  if (needs_leader && is_long_without_leader()) {
    return status_of(etcd::Error::no_leader);
  }
  return std::nullopt;
}

// An ordinary election is shorter than no_leader_max, and neither ends nor refuses a call: etcd's
// client gives up a watch that gets "no leader" when it resumes after the leader's death.
bool OpenCalls::is_long_without_leader() {
  if (context_.host.has_leader()) {
    no_leader_since_.reset();
    return false;
  }
  const base::Instant now = context_.executor.now();
  no_leader_since_ = no_leader_since_.value_or(now);
  check_leader_later();  // or the next outage would count from the start of this one
  return now - *no_leader_since_ >= context_.options.no_leader_max;
}

void OpenCalls::check_leader_later() {
  if (!std::exchange(is_check_due_, true)) {
    timer_->arm(context_.executor.now() + kLeaderCheckInterval);
  }
}

void OpenCalls::check_leader() {
  is_check_due_ = false;
  if (needing_leader_ > 0) {
    check_leader_later();
  }
  if (!is_long_without_leader()) {
    return;
  }
  const grpc::Status no_leader = status_of(etcd::Error::no_leader);
  for (const auto& [id, waiting] : waiting_) {
    if (waiting.needs_leader) {
      waiting.call->finish(no_leader);
    }
  }
}

}  // namespace ostraka::gateway::etcd_api
