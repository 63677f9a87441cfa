#include "replication/replica_store/quiescence/wake_queue.h"

#include <algorithm>
#include <utility>

namespace ostraka::store {
namespace {

// Higher: the last shard has a leader sooner, until the CPU saturates; then elections begin to fail
// and clients wait.
constexpr std::size_t kConcurrentWakeupsMax = 256;
// A replica that stays active, because it is used or a member is missing, counts for this long.
constexpr base::Duration kTimeout = base::Duration::seconds(1);
// Replicas woken per turn, so that other work can run.
constexpr std::size_t kAtOnce = 32;
constexpr base::Duration kInterval = base::Duration::milliseconds(10);

}  // namespace

WakeQueue::WakeQueue(Context& context)
    : context_(context), timer_(context.environment().executor.make_timer([this] { look(); })) {}

void WakeQueue::stop() {
  wanted_.clear();
  waiting_.clear();
  timer_->disarm();
}

void WakeQueue::add(model::ShardId shard, model::NodeId node) {
  waiting_.push_back({shard, node});
  arm(context_.environment().executor.now());
}

void WakeQueue::add_wanted(model::ShardId shard) {
  const replica::Replica* const replica = context_.find(shard);
  if (replica != nullptr && replica->quiesced()) {
    wanted_.push_back(shard);
    arm(context_.environment().executor.now());
  }
}

void WakeQueue::arm(base::Instant at) {
  if (at < looks_at_) {
    looks_at_ = at;
    timer_->arm(at);
  }
}

void WakeQueue::look() {
  looks_at_ = base::Instant::never();
  for (const model::ShardId shard : std::exchange(wanted_, {})) {
    if (replica::Replica* const replica = context_.find(shard); replica != nullptr) {
      replica->wake();
    }
  }
  const base::Instant now = context_.environment().executor.now();
  std::erase_if(woken_, [this, now](const Woken& woken) { return !is_in_progress(woken, now); });
  for (std::size_t i = 0; i < kAtOnce && !waiting_.empty() &&
                          woken_.size() < kConcurrentWakeupsMax && !context_.is_suspended();) {
    const Waiting next = waiting_.front();
    waiting_.pop_front();
    if (wake(next)) {
      woken_.push_back({next.shard, now});
      ++i;
    }
  }
  if (!waiting_.empty()) {
    arm(now + kInterval);
  }
}

bool WakeQueue::is_in_progress(const Woken& woken, base::Instant now) {
  const replica::Replica* const replica = context_.find(woken.shard);
  return replica != nullptr && !replica->quiesced() && now - woken.at < kTimeout;
}

bool WakeQueue::wake(const Waiting& next) {
  replica::Replica* const replica = context_.find(next.shard);
  if (replica == nullptr || !replica->quiesced()) {
    return false;
  }
  // The lost leader's node may be back by now, but as a new process that leads nothing.
  const bool lost_its_leader =
      !next.node.is_none() && !replica->leads() && replica->leader() == next.node;
  if (!lost_its_leader && !replica->is_woken_by(next.node)) {
    return false;
  }
  replica->wake();
  if (lost_its_leader) {
    replica->on_peer_unreachable(next.node);
  }
  return true;
}

}  // namespace ostraka::store
