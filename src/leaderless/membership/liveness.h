// Which nodes are worth asking: those with a connection that have not left this node without an
// answer for long. What others say of a node only makes this one look for itself. A wrong judgement
// costs time or a sloppy quorum, never a write.
//
// Silence is counted in looks of this node, twenty a second, so its own pause makes nobody look
// dead. Threads: a value.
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
  // It has answered a ping: what it owes beside was lost, or waits for its disk.
  void on_ack(model::NodeId node) { on_connection(node, peers_[node].is_connected); }
  // Somebody has waited for it in vain already.
  void on_suspected(model::NodeId node) {
    Peer& peer = peers_[node];
    ++peer.owed;
    peer.silent_ticks = std::max<std::uint64_t>(peer.silent_ticks, kSuspicionTicks - 1);
  }
  // Who is to be pinged now: silence may be a disk that is slow, or a message that was lost.
  [[nodiscard]] std::vector<model::NodeId> tick() {
    std::vector<model::NodeId> suspected;
    for (auto& [node, peer] : peers_) {
      if (peer.is_connected && peer.owed > 0 && ++peer.silent_ticks % kSuspicionTicks == 0) {
        suspected.push_back(node);
      }
    }
    return suspected;
  }
  // Nobody answers from now on.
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
    std::uint64_t owed = 0;          // answers
    std::uint64_t silent_ticks = 0;  // while it owes any
  };

  model::NodeId self_;
  std::map<model::NodeId, Peer> peers_;
};

}  // namespace ostraka::leaderless
