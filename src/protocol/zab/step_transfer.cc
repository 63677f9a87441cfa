// Leadership transfer. The leader waits until the target has its whole history, gives up its epoch
// and with it its lease, and tells all nodes to follow the target. That is safe because the phase 0
// oracle may name any node; discovery and synchronisation follow as after an election. The old
// epoch is never resumed, so a failed transfer ends in an election.
#include "protocol/zab/zab.h"

#include <algorithm>

namespace ostraka::protocol::zab {

void Zab::on(const TransferLeadership& event) {
  const Peer* peer = find(event.to);
  const bool begins = parts_.transfer.begin(
      event,
      {.leads = is_leader(),
       .leader = leads() ? model::NodeId{} : known_leader(),
       .term = hard_.term,
       .is_voter = peer != nullptr && peer->incoming,
       .is_changing = log_.configuration().index > commit_ || configuration().is_joint(),
       .deadline = now_ + settings_.election_timeout_min},
      *out_);
  if (begins) {
    arm_deadline(parts_.transfer.deadline());
    send_to_all();
    advance_transfer();
  }
}

// The target must have the whole history before it leads.
void Zab::advance_transfer() {
  if (!is_leader() || parts_.transfer.is_timeout_now_sent()) {
    return;
  }
  const Peer* peer = find(parts_.transfer.to());
  if (peer != nullptr && peer->introduced && peer->match == log_.last()) {
    parts_.transfer.note_timeout_now_sent(0, *out_);  // the epoch ends, and with it every round
    hand_over(peer->id);
  }
}

// The lease of this epoch serves no more reads, because the epoch is never resumed.
void Zab::hand_over(model::NodeId to) {
  for (const Peer& peer : peers_) {
    if (peer.id != self_) {
      Message& message = compose(peer.id, MessageKind::hand_over);
      message.hint_index = model::LogIndex{to.value()};
    }
  }
  leave_leadership(Reason::asked);
  follow(to);
}

void Zab::on_hand_over(const Message& message) {
  if (!follows(message.from) || phase_ < Phase::synchronisation || message.term != hard_.term) {
    return;
  }
  const model::NodeId to{static_cast<std::uint32_t>(message.hint_index.value())};
  // When an established leader gives up, every promise ends: promises to earlier leaders had
  // expired before its epoch could be accepted.
  parts_.promise.until = now_;
  phase_ = Phase::election;
  leader_ = {};
  durability_.ack_owed = false;
  if (to == self_ && may_lead(self_) && !installing_) {
    begin_leading();
  } else if (to != self_ && find(to) != nullptr) {
    follow(to);
  } else {
    look_for_leader();
  }
}

// A leader that cannot apply the initial history, or cannot send the snapshot that its quorum
// needs, would keep its followers forever without opening its epoch. It steps down once the peers
// have reported their disk state.
bool Zab::steps_down_if_unfit() {
  if (phase_ != Phase::synchronisation || !disk_.unfit ||
      now_ - parts_.leading.began < settings_.election_timeout_min) {
    return false;
  }
  const auto successor = std::ranges::find_if(peers_, [this](const Peer& peer) {
    return peer.id != self_ && peer.incoming && peer.adopted && !peer.unfit &&
           now_ - peer.heard <= settings_.election_timeout_min;
  });
  if (successor == peers_.end()) {
    return false;
  }
  hand_over(successor->id);
  return true;
}

// Hands over to the follower with the longest history, or leaves the choice to an election.
void Zab::resign() {
  const Peer* best = nullptr;
  for (const Peer& peer : peers_) {
    if (peer.id != self_ && peer.incoming && peer.introduced && is_leader() &&
        (best == nullptr || peer.match > best->match)) {
      best = &peer;
    }
  }
  if (best != nullptr && best->match == log_.last()) {
    hand_over(best->id);
  } else {
    give_up(Reason::asked);
  }
}

}  // namespace ostraka::protocol::zab
