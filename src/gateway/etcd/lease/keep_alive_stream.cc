#include "gateway/etcd/lease/keep_alive_stream.h"

#include "gateway/etcd/auth/caller.h"

#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {

KeepAliveStream::KeepAliveStream(Context& context, grpc::Call& call)
    : context_(context), call_(call), caller_(caller_of(call, context.executor.wall_now())) {}

void KeepAliveStream::on_message(base::ByteView message) {
  const base::Result<etcd::LeaseKeepAliveRequest> request =
      etcd::decode<etcd::LeaseKeepAliveRequest>(message);
  if (!request.has_value()) {
    end(status_of(etcd::Error::malformed));
    return;
  }
  const std::uint64_t id = ++last_renewal_;
  const std::string encoded = etcd::encode(*request);
  renewals_[id] = context_.client.send(
      {.kind = etcd::CommandKind::lease_keep_alive, .caller = caller_, .request = encoded},
      [this, id](const Outcome& outcome) {
        renewals_.erase(id);
        on_renewed(outcome);
      });
  update_flow();
}

void KeepAliveStream::on_half_close() {
  is_half_closed_ = true;
  if (renewals_.empty()) {
    end({});
  }
}

// A failure ends the stream. It must not be reported as TTL 0, which means that the lease is gone.
void KeepAliveStream::on_renewed(const Outcome& outcome) {
  if (!outcome.ok()) {
    end(outcome.status);
    return;
  }
  base::Result<etcd::LeaseKeepAliveResponse> response =
      etcd::decode<etcd::LeaseKeepAliveResponse>(outcome.body);
  if (!response.has_value()) {
    end(status_of(etcd::Error::timeout));
    return;
  }
  context_.complete_header(response->header);
  call_.send(etcd::encode(*response));
  if (is_half_closed_ && renewals_.empty()) {
    end({});
  } else {
    update_flow();
  }
}

void KeepAliveStream::update_flow() {
  const bool must_pause =
      !call_.is_writable() || renewals_.size() >= context_.options.renewals_per_stream_max;
  if (std::exchange(is_paused_, must_pause) != must_pause) {
    call_.set_paused(must_pause);
  }
}

void KeepAliveStream::end(const grpc::Status& status) {
  renewals_.clear();
  call_.finish(status);
}

}  // namespace ostraka::gateway::etcd_api
