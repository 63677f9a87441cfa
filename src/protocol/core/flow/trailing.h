// Peers that no commit waits for. Part of engines.
//
// A quorum decides, so of three members the slower follower may lag. It gets entries in larger
// pieces, `Settings::trailing_interval` apart, which saves it wake-ups, durable writes and
// acknowledgements. Who that is follows from what is acknowledged: when those of the quorum fall
// behind, they change places with it, so a stalled disk delays a commit by one interval at most.
//
// A pure function; no threads.
#pragma once

#include "model/ids.h"

#include <cstddef>
#include <vector>

namespace ostraka::protocol {

// Whether the next commit is expected without `peer`: enough others have acknowledged more of the
// log, or as much with a lower number. `quorum` members commit, the leader `self` among them.
// Learners always trail; nobody does while two electorates decide. `Peer` is an engine's: id,
// incoming, outgoing, match.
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
