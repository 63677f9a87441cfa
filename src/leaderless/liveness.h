// Which nodes are worth asking: those with a connection on which both sides have heard each other
// lately. A wrong judgement costs time or a sloppy quorum, never a write.
//
// Silence is counted in beats of this node, so its own pause makes nobody look dead.
// Threads: a value.
#pragma once

#include "model/ids.h"

#include <map>

namespace ostraka::leaderless {

class Liveness {
 public:
  static constexpr unsigned kSilentBeats = 8;

  explicit Liveness(model::NodeId self) : self_(self) {}

  void on_connection(model::NodeId node, bool is_up) { peers_[node] = {.is_connected = is_up}; }
  void on_heard(model::NodeId node) { peers_[node].silent_beats = 0; }
  void on_told(model::NodeId node, bool hears_us) { peers_[node].hears_us = hears_us; }
  void on_own_beat() {
    for (auto& [node, peer] : peers_) {
      peer.silent_beats += peer.silent_beats <= kSilentBeats ? 1 : 0;
    }
  }
  // Nobody beats from now on.
  void forget_beats() {
    for (auto& [node, peer] : peers_) {
      peer = {.is_connected = peer.is_connected};
    }
  }

  [[nodiscard]] bool hears(model::NodeId node) const {
    const auto peer = peers_.find(node);
    return peer != peers_.end() && peer->second.silent_beats <= kSilentBeats;
  }
  [[nodiscard]] bool is_live(model::NodeId node) const {
    const auto peer = peers_.find(node);
    return node == self_ || (peer != peers_.end() && peer->second.is_connected &&
                             peer->second.hears_us && peer->second.silent_beats <= kSilentBeats);
  }

 private:
  struct Peer {
    bool is_connected = false;
    bool hears_us = true;
    unsigned silent_beats = 0;
  };

  model::NodeId self_;
  std::map<model::NodeId, Peer> peers_;
};

}  // namespace ostraka::leaderless
