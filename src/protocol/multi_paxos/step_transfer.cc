// Leadership transfer (protocol/core/transfer.h). The leader first gives up its lease, then tells
// the target to campaign and names the round up to which lease promises are released.
#include "base/planted_bug.h"
#include "protocol/core/transfer.h"
#include "protocol/multi_paxos/multi_paxos.h"

namespace ostraka::protocol::multi_paxos {

void MultiPaxos::on(const TransferLeadership& event) {
  const Peer* peer = find(event.to);
  const bool begins = parts_.transfer.begin(event,
                                            {.leads = is_leader(),
                                             .leader = leader_,
                                             .term = hard_.term,
                                             .is_voter = peer != nullptr && peer->incoming,
                                             .is_changing = has_open_change(),
                                             .deadline = now_ + settings_.election_timeout_min},
                                            *out_);
  if (begins) {
    arm_deadline(parts_.transfer.deadline());
    send_to_all();
    advance_transfer();
  }
}

// The target gets every slot before it campaigns, so that its phase 1 finds nothing new.
void MultiPaxos::advance_transfer() {
  if (!is_leader() || parts_.transfer.is_timeout_now_sent()) {
    return;
  }
  const Leading& leading = parts_.leading;
  Peer* peer = find(parts_.transfer.to());
  if (peer != nullptr && peer->match == leading.proposed && leading.proposed >= leading.inherited) {
    send_timeout_now(*peer);
    parts_.transfer.note_timeout_now_sent(leading.round, *out_);
  }
}

// From here on the lease serves no reads until a quorum renews it in a later round.
void MultiPaxos::send_timeout_now(Peer& peer) {
  Leading& leading = parts_.leading;
  Message& message = compose(peer.id, MessageKind::timeout_now);
  message.context = leading.round;
  if (planted(base::PlantedBug::paxos_lease_kept_in_transfer)) {
    return;
  }
  release_promises(leading, peers_);
  update_lease();
  trace(TraceKind::lease_given_up, leading.round);
}

// Repeats TimeoutNow with its original round. The message may be lost, and a target that has just
// started refuses until a heartbeat tells it that its configuration is chosen.
void MultiPaxos::repeat_transfer() {
  if (parts_.transfer.is_timeout_now_sent()) {
    compose(parts_.transfer.to(), MessageKind::timeout_now).context = parts_.transfer.round();
  }
}

void MultiPaxos::on_timeout_now(const Message& message) {
  const TransferTarget self{.leads = is_leader(),
                            .leader = leader_,
                            .is_voter = is_voter(),
                            .is_installing = installing_.has_value(),
                            .is_changing = has_open_change()};
  if (may_take_over(self, message, parts_.promise, now_)) {
    start_phase1(&message);
  }
}

}  // namespace ostraka::protocol::multi_paxos
