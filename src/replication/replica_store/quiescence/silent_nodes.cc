#include "replication/replica_store/quiescence/silent_nodes.h"

#include <algorithm>

namespace ostraka::store {

SilentNodes::SilentNodes(Context& context, WakeQueue& wake_queue)
    : context_(context),
      wake_queue_(wake_queue),
      timer_(context.environment().executor.make_timer([this] { tick(); })) {}

void SilentNodes::stop() {
  broken_.clear();
  timer_->disarm();
}

// Waits as long as an active follower would wait for its leader.
void SilentNodes::on_disconnected(model::NodeId node, bool refused) {
  if (refused) {
    on_silent(node);
  } else if (!silent_.contains(node)) {
    const base::Instant now = context_.environment().executor.now();
    broken_.emplace(node, now + context_.options().protocol.election_timeout_min);
    arm();
  }
}

void SilentNodes::on_silent(model::NodeId node) {
  broken_.erase(node);
  if (silent_.insert(node).second) {
    gather(node);
  }
}

void SilentNodes::on_heard(model::NodeId node) {
  broken_.erase(node);
  if (silent_.erase(node) != 0) {
    gather(node);
  }
}

void SilentNodes::gather(model::NodeId node) {
  for (const model::ShardId shard : context_.shards()) {
    if (context_.find(shard)->is_woken_by(node)) {
      wake_queue_.add(shard, node);
    }
  }
}

void SilentNodes::arm() {
  base::Instant next = base::Instant::never();
  for (const auto& [node, silent_from] : broken_) {
    next = std::min(next, silent_from);
  }
  timer_->arm(next);
}

void SilentNodes::tick() {
  const base::Instant now = context_.environment().executor.now();
  for (const auto& [node, silent_from] : std::map(broken_)) {
    if (silent_from <= now) {
      on_silent(node);
    }
  }
  arm();
}

}  // namespace ostraka::store
