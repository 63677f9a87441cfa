#include "node/redis/tracking_lag_monitor.h"

#include "codec/command/operation.h"

#include <utility>

namespace ostraka::node {
namespace {

// The replica times out sooner (replica::Options::stale_read_timeout), but a closed replica never
// answers.
constexpr base::Duration kSilenceMax = base::Duration::seconds(2);

base::Buffer any_read() {
  codec::CommandBuilder builder;
  builder.add({.code = codec::OpCode::log_time});
  return base::Buffer::take(builder.take());
}

}  // namespace

TrackingLagMonitor::TrackingLagMonitor(gateway::resp::Tracking& tracking)
    : tracking_(tracking), question_(any_read()) {}

void TrackingLagMonitor::tick(replica::Replica* replica, base::Instant now) {
  if (!tracking_.is_used() || (asks_ && now - requested_at_ < kSilenceMax)) {
    return;
  }
  if (replica == nullptr || std::exchange(asks_, false)) {
    tracking_.on_all_written();
  }
  if (replica == nullptr) {
    return;
  }
  replica->cancel_read(*this);
  command = question_;
  kind = replica::ReadKind::bounded_staleness;
  max_staleness = base::Duration();  // everything committed by now
  asks_ = true;
  requested_at_ = now;
  replica->read(*this);
}

void TrackingLagMonitor::complete(const base::Result<base::ByteView>& results) {
  asks_ = false;
  if (!results.has_value()) {
    tracking_.on_all_written();
  }
}

}  // namespace ostraka::node
