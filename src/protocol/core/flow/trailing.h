// Trailing followers: peers that the commit quorum does not need.
//
// With three members the slower follower may lag. It receives entries in larger batches,
// `Settings::trailing_interval` apart, which saves wake-ups, durable writes and acknowledgements.
// Acknowledgements determine which follower trails. A quorum member that falls behind swaps roles
// with the trailing follower, so a stalled disk delays a commit by at most one interval.
//
// A pure function; no threads.
#pragma once

#include "model/ids.h"

#include <cstddef>
#include <vector>

namespace ostraka::protocol {

// True if the next commit is expected without `peer`: enough other members have acknowledged more
// of the log, or as much and have a lower id. A commit needs `quorum` members, including the leader
// `self`. Learners always trail; no peer trails in a joint configuration. `Peer` needs the fields
// id, incoming, outgoing and match.
template <typename Peer>
[[nodiscard]] bool is_trailing(const Peer& peer, const std::vector<Peer>& peers, model::NodeId self,
                               std::size_t quorum) {
  std::size_t ahead = 0;
  for (const Peer& other : peers) {
    if (other.outgoing) {
      return false;
    }
    const bool has_more =
        other.match > peer.match || (other.match == peer.match && other.id < peer.id);
    ahead += other.incoming && (other.id == self || has_more) ? 1 : 0;
  }
  return !peer.incoming || ahead >= quorum;
}

}  // namespace ostraka::protocol
