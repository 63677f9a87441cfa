#include "replication/replica_store/snapshot/catch_up_tracker.h"

#include <algorithm>

namespace ostraka::store {

void CatchUpTracker::on_snapshot(model::NodeId follower, model::LogIndex index, base::Instant now) {
  followers_[follower] = {.index = index, .heard = now};
}

void CatchUpTracker::update(const protocol::ProtocolStatus& leader, model::LogIndex caught_up,
                            base::Instant now, base::Instant heard_since) {
  for (auto at = followers_.begin(); at != followers_.end();) {
    auto& [id, follower] = *at;
    const auto peer = std::ranges::find(leader.peers, id, &protocol::PeerStatus::id);
    const bool is_member = peer != leader.peers.end();
    if (is_member && peer->recently_active) {
      follower = {.index = std::max(follower.index, peer->match), .heard = now};
    }
    if (!is_member || peer->match >= caught_up || follower.heard < heard_since) {
      at = followers_.erase(at);
    } else {
      ++at;
    }
  }
}

std::optional<model::LogIndex> CatchUpTracker::lowest() const {
  std::optional<model::LogIndex> lowest;
  for (const auto& [id, follower] : followers_) {
    lowest = std::min(follower.index, lowest.value_or(follower.index));
  }
  return lowest;
}

}  // namespace ostraka::store
