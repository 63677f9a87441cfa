#include "node/lifecycle/stopping.h"

#include "node/access/access_sync.h"
#include "node/access/audit_log.h"
#include "port/task/wait.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

// The part of the stop limit that is reserved for the work after the last checkpoint.
constexpr base::Duration kTeardown = base::Duration::milliseconds(500);

// The active voter with the longest log; none if this node does not lead.
model::NodeId next_leader(const NodeContext& node) {
  const replica::Replica* replica = node.replica();
  if (replica == nullptr || !replica->leads()) {
    return {};
  }
  model::NodeId best;
  std::pair<bool, model::LogIndex> best_is;  // fit to lead, then log length
  for (const protocol::PeerStatus& peer : replica->status().protocol.peers) {
    const std::pair is{!peer.unfit, peer.match};
    if (!peer.learner && peer.recently_active && peer.id != node.identity.node &&
        (best.is_none() || is > best_is)) {
      best = peer.id;
      best_is = is;
    }
  }
  return best;
}

port::Task<> hand_over_leadership(NodeContext* node) {
  node->parts.agent->hand_over();
  const model::NodeId best = next_leader(*node);
  if (best.is_none()) {
    co_return;
  }
  node->log(LogLevel::info, "handing leadership to " + node->parts.admin->name_of(best));
  const base::Status status = co_await port::completion<base::Status>(
      [&](const auto& done) { node->replica()->transfer_leadership(best, done); });
  if (!status.has_value()) {
    node->log(LogLevel::warning, "leadership was not handed over: " + status.error().to_string());
  }
  co_await port::yield();  // the replica is on the stack
}

// Accepts no new connections, and answers the requests in flight.
port::Task<> drain_front_ends(NodeContext* node, base::Instant deadline) {
  std::vector<port::Completion<>> drained;
  for (const std::unique_ptr<FrontEnd>& front_end : node->parts.front_ends) {
    front_end->drain(deadline, drained.emplace_back().callback());
  }
  for (const port::Completion<>& each : drained) {
    co_await each;
  }
}

void stop_parts(Components& parts) {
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

}  // namespace

port::Task<> stop_node(NodeContext* node, port::Closure stop_phases) {
  node->serving = false;
  const base::Instant deadline = node->now() + node->options.stop_limit;
  if (node->has_opened_front_ends) {
    co_await hand_over_leadership(node);  // clients are served until another node leads
    co_await drain_front_ends(node, std::min(node->now() + node->options.drain_limit, deadline));
  }
  stop_phases();
  if (node->parts.store == nullptr || node->failed) {
    co_return;
  }
  // The checkpoint only shortens the next start. The log has the same data, so shutdown does not
  // wait for it beyond the time limit.
  const base::Status status = co_await port::completion<base::Status>(
      [&](const auto& done) { node->parts.store->checkpoint_until(deadline - kTeardown, done); });
  if (!status.has_value()) {
    node->log(LogLevel::warning, "last checkpoint: " + status.error().to_string());
  }
  co_await port::yield();  // the parts cancel their tasks, so none of those may be on the stack
  stop_parts(node->parts);
  if (node->parts.audit != nullptr) {
    co_await port::completion([&](const auto& done) { node->parts.audit->finish(done); });
  } else {
    co_await port::yield();  // runs what the parts have posted
  }
}

}  // namespace ostraka::node
