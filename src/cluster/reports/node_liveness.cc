#include "cluster/reports/node_liveness.h"

#include <algorithm>
#include <cstddef>

namespace ostraka::cluster {

void NodeLiveness::observe() {
  const base::Instant now = parts_.executor.now();
  for (const model::Member& member : parts_.store.members()) {
    seen_.try_emplace(member.id, Seen{now, now});
  }
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    if (peer.connected) {
      seen_[peer.id] = {now, now};
    } else if (seen_.contains(peer.id) && is_reached_by_others(peer.id)) {
      seen_[peer.id].reached = now;
    }
  }
  seen_[parts_.self] = {now, now};
}

// One voucher is not enough: if two zones lose their link and a witness still reaches both, the
// shards of this zone need new replicas.
bool NodeLiveness::is_reached_by_others(model::NodeId node) const {
  std::size_t reach = 0;
  std::size_t miss = 1;  // this node
  for (const model::Member& member : parts_.store.members()) {
    const NodeReport* const report = parts_.reports.of(member.id);
    if (member.id != node && member.id != parts_.self && report != nullptr &&
        report->unreachable.has_value()) {
      ++(std::ranges::count(*report->unreachable, node) == 0 ? reach : miss);
    }
  }
  return reach >= miss;
}

base::Duration NodeLiveness::silence_of(model::NodeId node) const {
  const auto seen = seen_.find(node);
  return seen == seen_.end() ? base::Duration() : parts_.executor.now() - seen->second.connected;
}

base::Duration NodeLiveness::absence_of(model::NodeId node) const {
  const auto seen = seen_.find(node);
  return seen == seen_.end() ? base::Duration() : parts_.executor.now() - seen->second.reached;
}

}  // namespace ostraka::cluster
