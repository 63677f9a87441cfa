#include "node/lifecycle/stopping.h"

#include "node/access/access_sync.h"
#include "node/access/audit_log.h"

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

// The part of the stop limit that is reserved for the work after the last checkpoint.
constexpr base::Duration kTeardown = base::Duration::milliseconds(500);

}  // namespace

Stopping::Stopping(NodeContext& node, std::move_only_function<void()> on_closing)
    : node_(node), on_closing_(std::move(on_closing)) {}

void Stopping::begin(std::move_only_function<void()> on_stopped) {
  on_stopped_ = std::move(on_stopped);
  node_.serving = false;
  deadline_ = node_.now() + node_.options.stop_limit;
  if (!node_.has_opened_front_ends) {
    close();
    return;
  }
  node_.parts.agent->hand_over();
  // Clients are served until another node leads.
  hand_over();
}

// The active voter with the longest log; none if this node does not lead.
model::NodeId Stopping::successor() const {
  const replica::Replica* replica = node_.replica();
  if (replica == nullptr || !replica->leads()) {
    return {};
  }
  model::NodeId best;
  std::pair<bool, model::LogIndex> best_is;  // fit to lead, then log length
  for (const protocol::PeerStatus& peer : replica->status().protocol.peers) {
    const std::pair is{!peer.unfit, peer.match};
    if (!peer.learner && peer.recently_active && peer.id != node_.identity.node &&
        (best.is_none() || is > best_is)) {
      best = peer.id;
      best_is = is;
    }
  }
  return best;
}

void Stopping::hand_over() {
  const model::NodeId best = successor();
  if (best.is_none()) {
    drain();
    return;
  }
  node_.log(LogLevel::info, "handing leadership to " + node_.parts.admin->name_of(best));
  node_.replica()->transfer_leadership(best, [this,
                                              alive = node_.alive()](const base::Status& status) {
    if (alive.expired()) {
      return;
    }
    if (!status.has_value()) {
      node_.log(LogLevel::warning, "leadership was not handed over: " + status.error().to_string());
    }
    node_.environment.executor.post([this, alive] {
      if (!alive.expired()) {
        drain();
      }
    });
  });
}

// Accepts no new connections, and answers the requests in flight.
void Stopping::drain() {
  const base::Instant limit = node_.now() + node_.options.drain_limit;
  draining_ = node_.parts.front_ends.size();
  for (const std::unique_ptr<FrontEnd>& front_end : node_.parts.front_ends) {
    front_end->drain(std::min(limit, deadline_), [this, alive = node_.alive()] {
      if (!alive.expired() && --draining_ == 0) {
        close();
      }
    });
  }
}

// The checkpoint only shortens the next start. The log has the same data, so shutdown does not wait
// for it beyond the time limit.
void Stopping::close() {
  on_closing_();
  if (node_.parts.store == nullptr || node_.failed) {
    std::exchange(on_stopped_, nullptr)();
    return;
  }
  const auto done = [this, alive = node_.alive()](const base::Status& status) {
    if (alive.expired()) {
      return;
    }
    if (!status.has_value()) {
      node_.log(LogLevel::warning, "last checkpoint: " + status.error().to_string());
    }
    stop_parts();
    const auto report = [this, alive] {
      if (!alive.expired()) {
        std::exchange(on_stopped_, nullptr)();
      }
    };
    if (node_.parts.audit != nullptr) {
      node_.parts.audit->finish(report);
    } else {
      node_.environment.executor.post(report);
    }
  };
  node_.parts.store->checkpoint_until(deadline_ - kTeardown, done);
}

void Stopping::stop_parts() {
  Components& parts = node_.parts;
  parts.http->stop();
  parts.access->stop();
  parts.standby->stop();
  parts.sites->stop();
  parts.checks->stop();
  parts.admin->stop();
  parts.control_plane->stop();
  parts.agent->leaderless().stop();
  parts.admin_api->stop();
  parts.agent->stop();
  parts.router()->stop();
  parts.store->stop();
  parts.transport->stop();
}

}  // namespace ostraka::node
