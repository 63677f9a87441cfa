#include "gateway/etcd/lock/observe_call.h"

#include "base/assert.h"
#include "codec/etcd/lock_messages.h"
#include "gateway/etcd/lock/queue_keys.h"

#include <utility>

namespace ostraka::gateway::etcd_api {

// A Watch stream within the node, with the flow control of the Observe call. It uses the caller of
// that call, because the token may have expired by the time that a new leader is elected.
class ObserveCall::KeyWatch final : public grpc::Call {
 public:
  KeyWatch(ObserveCall& observer, const etcd::WatchCreateRequest& request)
      : observer_(observer),
        stream_(observer.context().watches->start_stream(*this, observer.caller())) {
    stream_->on_message(etcd::encode(etcd::WatchRequest{.request = request}));
  }

  void on_writable() { stream_->on_writable(); }

  [[nodiscard]] std::string_view metadata(std::string_view /*name*/) const override { return {}; }
  [[nodiscard]] std::string_view common_name() const override { return {}; }
  [[nodiscard]] base::Instant deadline() const override { return observer_.call().deadline(); }
  [[nodiscard]] bool is_writable() const override { return observer_.call().is_writable(); }
  void send(base::ByteView message) override {
    const base::Result<etcd::WatchResponse> response = etcd::decode<etcd::WatchResponse>(message);
    if (response.has_value()) {
      observer_.on_watch_response(*response);
    } else {
      finish(status_of(response.error(), /*is_write=*/false));
    }
  }
  void set_paused(bool /*is_paused*/) override {}  // the only request has been delivered
  void finish(const grpc::Status& status) override { observer_.fail(status); }

 private:
  ObserveCall& observer_;
  std::unique_ptr<grpc::CallHandler> stream_;
};

ObserveCall::ObserveCall(Context& context, grpc::Call& call)
    : UnaryCall(context, call), next_read_(context.executor.make_timer([this] { read_leader(); })) {
  OSTRAKA_ASSERT(context.watches != nullptr, "the Watch service is registered");
}

ObserveCall::~ObserveCall() = default;

void ObserveCall::run(base::ByteView message) {
  if (etcd::LeaderRequest request; parse(message, request)) {
    name_ = std::move(request.name);
    read_leader();
  }
}

void ObserveCall::on_writable() {
  if (awaits_writable_) {
    read_leader();
  } else if (leader_watch_ != nullptr) {
    leader_watch_->on_writable();
  }
}

void ObserveCall::read_leader() {
  first_candidate_.reset();
  leader_watch_.reset();
  awaits_writable_ = !call().is_writable();
  if (!awaits_writable_) {
    reader_.emplace(context(), caller(), queue_range(name_, etcd::SortOrder::ascend, /*limit=*/1),
                    /*counts=*/nullptr, [this](const RangeResult& result) { on_leader(result); });
  }
}

void ObserveCall::on_leader(const RangeResult& result) {
  if (result.status.code != grpc::Code::ok) {
    fail(result.status);
    return;
  }
  const std::int64_t next_revision = result.response.header.revision + 1;
  if (result.response.kvs.empty()) {
    const etcd::RangeRequest queue = queue_range(name_, etcd::SortOrder::ascend, /*limit=*/1);
    first_candidate_ = context().watches->wait_for(
        {.key = queue.key, .range_end = queue.range_end, .start_revision = next_revision},
        [this] { read_leader(); });
    return;
  }
  const etcd::KeyValue& leader = result.response.kvs.front();
  announce(result.response.header, leader);
  is_leader_gone_ = false;
  leader_watch_ = std::make_unique<KeyWatch>(
      *this, etcd::WatchCreateRequest{.key = leader.key, .start_revision = next_revision});
}

void ObserveCall::on_watch_response(const etcd::WatchResponse& response) {
  if (response.canceled && response.compact_revision == 0) {
    fail({.code = grpc::Code::unknown, .message = response.cancel_reason});
    return;
  }
  for (const etcd::Event& event : response.events) {
    is_leader_gone_ |= event.type == etcd::EventType::remove;
    if (!is_leader_gone_) {
      announce(response.header, event.kv);
    }
  }
  if (is_leader_gone_ || response.canceled) {
    next_read_->arm(context().executor.now());
  }
}

void ObserveCall::announce(const etcd::ResponseHeader& header, const etcd::KeyValue& kv) {
  call().send(etcd::encode(etcd::LeaderResponse{.header = header, .kv = kv}));
}

}  // namespace ostraka::gateway::etcd_api
