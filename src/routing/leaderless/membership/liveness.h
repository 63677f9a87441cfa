// The local failure detector: a node is live if it is connected and has not left this node's
// requests unanswered for long. Suspicion from gossip only triggers a direct ping. A wrong verdict
// costs time or a sloppy quorum, never a write.
//
// Silence is counted in this node's ticks, twenty a second, so a local pause does not make other
// nodes look dead. Threads: a value type.
#pragma once

#include "model/ids.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::leaderless {

class Liveness {
 public:
  static constexpr unsigned kSuspicionTicks = 4;
  static constexpr unsigned kSilentTicksMax = 16;

  explicit Liveness(model::NodeId self) : self_(self) {}

  void on_connection(model::NodeId node, bool is_up) { peers_[node] = {.is_connected = is_up}; }
  void on_asked(model::NodeId node) { ++peers_[node].owed; }
  void on_answered(model::NodeId node) {
    Peer& peer = peers_[node];
    peer.owed -= peer.owed > 0 ? 1 : 0;
    peer.silent_ticks = 0;
  }
  // The node has answered a ping. Its other outstanding replies were lost or wait for its disk.
  void on_ack(model::NodeId node) { on_connection(node, peers_[node].is_connected); }
  // Another member has already timed out on the node.
  void on_suspected(model::NodeId node) {
    Peer& peer = peers_[node];
    ++peer.owed;
    peer.silent_ticks = std::max<std::uint64_t>(peer.silent_ticks, kSuspicionTicks - 1);
  }
  // Returns the nodes to ping now, because silence may only mean a slow disk or a lost message.
  [[nodiscard]] std::vector<model::NodeId> tick() {
    std::vector<model::NodeId> suspected;
    for (auto& [node, peer] : peers_) {
      if (peer.is_connected && peer.owed > 0 && ++peer.silent_ticks % kSuspicionTicks == 0) {
        suspected.push_back(node);
      }
    }
    return suspected;
  }
  // Call when no more replies are expected.
  void forget_silence() {
    for (auto& [node, peer] : peers_) {
      peer = {.is_connected = peer.is_connected};
    }
  }

  [[nodiscard]] bool is_live(model::NodeId node) const {
    const auto peer = peers_.find(node);
    return node == self_ || (peer != peers_.end() && peer->second.is_connected &&
                             peer->second.silent_ticks <= kSilentTicksMax);
  }

 private:
  struct Peer {
    bool is_connected = false;
    std::uint64_t owed = 0;          // outstanding replies
    std::uint64_t silent_ticks = 0;  // while replies are outstanding
  };

  model::NodeId self_;
  std::map<model::NodeId, Peer> peers_;
};

}  // namespace ostraka::leaderless
