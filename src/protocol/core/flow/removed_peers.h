// The members that a leader has removed during its term.
//
// A removed node deletes its replica, and may return with an empty one in the same term. A delayed
// acknowledgement of the deleted replica would credit the new replica with entries that it lacks.
// The leader therefore ignores the node's acknowledgements until it has answered a heartbeat that
// was sent after the removal. The transport delivers a node's acknowledgements in order, so no
// older one follows that answer.
//
// A value type; no threads.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/membership.h"

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::protocol {

class RemovedPeers {
 public:
  // Records the peers that `next` omits. `round` is the newest heartbeat round.
  template <typename Peer>
  void record(const std::vector<Peer>& peers, const model::Configuration& next,
              std::uint64_t round) {
    for (const Peer& peer : peers) {
      if (find_member(next.voters, peer.id) == nullptr &&
          find_member(next.voters_outgoing, peer.id) == nullptr &&
          find_member(next.learners, peer.id) == nullptr) {
        last_rounds_[peer.id] = round;
      }
    }
  }

  // `answered` is the round of a heartbeat reply, or for any other acknowledgement the newest round
  // that the peer has answered.
  [[nodiscard]] bool is_stale(model::NodeId peer, std::uint64_t answered) const {
    const auto removal = last_rounds_.find(peer);
    return removal != last_rounds_.end() && answered <= removal->second;
  }

 private:
  std::map<model::NodeId, std::uint64_t> last_rounds_;
};

}  // namespace ostraka::protocol
