#include "routing/router/blocking/wait_path.h"

#include "routing/router/blocking/wait_frames.h"
#include "routing/router/forward/frames.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {
namespace {

// A new leader wakes no client for this long, while the nodes report their waiters. A shorter time
// risks serving a client before another that has waited longer.
constexpr base::Duration kGathering = base::Duration::milliseconds(50);
// The retry interval when the target does not know the shard yet.
constexpr base::Duration kUnknownRetry = base::Duration::milliseconds(200);
// A client that has waited longer gets no wrong-type error: the type was right when it arrived.
constexpr base::Duration kNewFor = base::Duration::seconds(1);

}  // namespace

WaitPath::WaitPath(Context& context, ForwardingServer& others)
    : context_(context),
      others_(others),
      blocked_clients_([&context] { return context.shard.state(); },
                       [&context] { context.request_flush(); }) {}

void WaitPath::wait(Waiter& waiter) {
  leave(waiter);
  waiter.link.number = ++last_number_;
  waiter.link.waits = true;
  ++present_;
  is_used_ = true;
  waiting_.emplace(waiter.link.number, &waiter);
  if (!needs_full_sync_) {
    add(waiter, context_.executor.now());
  }
  context_.request_flush();
}

void WaitPath::leave(Waiter& waiter) {
  const std::uint64_t number = std::exchange(waiter.link.number, 0);
  waiter.link.waits = false;
  if (number == 0) {
    return;
  }
  waiting_.erase(number);
  --present_;
  if (!needs_full_sync_) {
    add_wait(frame_, {.kind = WaitKind::leave, .number = number, .waited = {}, .wait_request = {}});
  }
  context_.request_flush();
}

void WaitPath::add(const Waiter& waiter, base::Instant now) {
  const base::Duration waited = std::max(now - waiter.wait_request.since, base::Duration());
  WaitRecord record{.kind = WaitKind::enter,
                    .number = waiter.link.number,
                    .waited = waited,
                    .wait_request = waiter.wait_request};
  record.wait_request.is_new = waiter.wait_request.is_new && waited < kNewFor;
  add_wait(frame_, record);
}

void WaitPath::restart_later() {
  needs_full_sync_ = true;
  retry_at_ = context_.executor.now() + kUnknownRetry;
  context_.request_flush();
}

void WaitPath::on_wakeup(std::uint64_t number, std::size_t key, bool is_other_type) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end() || key >= found->second->wait_request.keys.size()) {
    return;  // the waiter has left, and the leader will be notified
  }
  Waiter& waiter = *found->second;
  waiting_.erase(found);
  waiter.link.waits = false;
  waiter.link.saw_wrong_type = is_other_type;
  waiter.on_wakeup(key);
}

void WaitPath::on_request(model::NodeId from, base::ByteView body) {
  base::Reader in(body);
  in.u8();  // the request kind
  const base::Instant now = context_.executor.now();
  is_used_ = true;
  WaitRecord record;
  while (next_wait(in, record).value_or(false)) {
    const BlockedClientId blocked_client{.node = from, .number = record.number};
    switch (record.kind) {
      case WaitKind::enter:
        record.wait_request.since = now - record.waited;
        blocked_clients_.enter(blocked_client, record.wait_request);
        record.wait_request = WaitRequest();
        break;
      case WaitKind::leave:
        blocked_clients_.leave(blocked_client);
        break;
      case WaitKind::leave_all:
        blocked_clients_.leave_all(from);
        break;
    }
  }
  context_.request_flush();
}

void WaitPath::on_disconnected(model::NodeId peer) {
  if (has_blocked_clients()) {
    blocked_clients_.leave_all(peer);
    context_.request_flush();  // if one of them was woken, the next client is due
  }
}

void WaitPath::on_written(const std::vector<std::uint64_t>& awaited) {
  blocked_clients_.on_written(awaited);
  context_.request_flush();
}

void WaitPath::on_leadership(bool leads_here) {
  blocked_clients_.close();
  if (leads_here) {
    first_wakeup_ = context_.executor.now() + kGathering;
  }
}

void WaitPath::work(base::Instant now) {
  follow_leader();
  sync_with_leader(now);
  wake_next(now);
  is_used_ = present_ > 0 || is_known_ || blocked_clients_.size() > 0 || !frame_.empty();
}

void WaitPath::follow_leader() {
  const Target target = context_.target();
  if (target == target_) {
    return;
  }
  const Target before = std::exchange(target_, target);
  if (is_known_ && before.here) {
    blocked_clients_.leave_all(context_.options.self);
  } else if (is_known_ && !before.node.is_none()) {
    std::string goodbye;
    begin_waits(goodbye);
    add_wait(goodbye, {.kind = WaitKind::leave_all, .number = 0, .waited = {}, .wait_request = {}});
    // If this fails, the connection is broken, which also removes this node's waiters.
    static_cast<void>(context_.transport.send_frame(before.node, peer::Channel::bulk,
                                                    peer::FrameType::forward_request,
                                                    context_.options.shard, goodbye));
  }
  is_known_ = false;
  needs_full_sync_ = true;
  retry_at_ = base::Instant();
}

void WaitPath::sync_with_leader(base::Instant now) {
  if (target_.node.is_none() || now < retry_at_) {
    return;
  }
  if (!std::exchange(needs_full_sync_, false)) {
    send(now);
    return;
  }
  frame_.clear();
  if (is_known_) {
    add_wait(frame_, {.kind = WaitKind::leave_all, .number = 0, .waited = {}, .wait_request = {}});
  }
  for (const auto& [number, waiter] : waiting_) {
    add(*waiter, now);
    if (frame_.size() >= context_.options.frame_bytes_max) {
      send(now);
    }
    if (needs_full_sync_) {
      return;  // the full list could not be sent
    }
  }
  send(now);
}

void WaitPath::send(base::Instant now) {
  if (frame_.empty()) {
    return;
  }
  std::string body;
  begin_waits(body);
  body += frame_;
  end_frame(frame_);
  is_known_ = present_ > 0;
  if (target_.here) {
    on_request(context_.options.self, body);
  } else if (!context_.transport.send_frame(target_.node, peer::Channel::bulk,
                                            peer::FrameType::forward_request,
                                            context_.options.shard, body)) {
    is_known_ = true;  // from earlier frames
    needs_full_sync_ = true;
    retry_at_ = now + context_.options.retry_interval;
  }
}

void WaitPath::wake_next(base::Instant now) {
  const bool leads = context_.shard.leads();
  if (leads && !blocked_clients_.is_open()) {
    blocked_clients_.open(first_wakeup_);
  } else if (!leads && blocked_clients_.is_open()) {
    blocked_clients_.close();
  }
  for (const Wakeup& turn : blocked_clients_.wake_next(now)) {
    if (turn.blocked_client.node == context_.options.self) {
      on_wakeup(turn.blocked_client.number, turn.key, turn.is_other_type);
    } else {
      others_.send_wakeup(turn);
      if (turn.will_write) {
        context_.shard.expect_command();
      }
    }
  }
}

base::Instant WaitPath::work_at(base::Instant now) const {
  const bool tells = needs_full_sync_ && !waiting_.empty() && !target_.node.is_none();
  const base::Instant retry = tells && retry_at_ > now ? retry_at_ : base::Instant::never();
  return std::min(retry, blocked_clients_.wake_at());
}

}  // namespace ostraka::router
