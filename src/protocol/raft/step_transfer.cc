// Leadership transfer (thesis 3.10; protocol/core/transfer.h). The leader first gives up its lease,
// then tells the target to campaign and names the round up to which lease promises are released.
#include "base/planted_bug.h"
#include "protocol/core/transfer.h"
#include "protocol/raft/raft.h"

namespace ostraka::protocol::raft {

void Raft::on(const TransferLeadership& event) {
  const Peer* peer = find(event.to);
  const bool begins = parts_.transfer.begin(
      event,
      {.leads = is_leader(),
       .leader = leader_,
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

// The target must have the whole log before it campaigns.
void Raft::advance_transfer() {
  if (!is_leader() || parts_.transfer.is_timeout_now_sent()) {
    return;
  }
  const Leading& leading = parts_.leading;
  Peer* peer = find(parts_.transfer.to());
  if (peer != nullptr && peer->match == log_.last()) {
    send_timeout_now(*peer);
    parts_.transfer.note_timeout_now_sent(leading.round, *out_);
  }
}

// From here on the lease serves no reads until a quorum renews it in a later round.
void Raft::send_timeout_now(Peer& peer) {
  Leading& leading = parts_.leading;
  Message& message = compose(peer.id, MessageKind::timeout_now);
  message.context = leading.round;
  if (planted(base::PlantedBug::raft_lease_kept_in_transfer)) {
    return;
  }
  release_promises(leading, peers_);
  update_lease();
  trace(TraceKind::lease_given_up, leading.round);
}

// Repeats TimeoutNow with its original round. The message may be lost, and a target that has just
// started refuses until a heartbeat tells it that its configuration is committed.
void Raft::repeat_transfer() {
  if (parts_.transfer.is_timeout_now_sent()) {
    compose(parts_.transfer.to(), MessageKind::timeout_now).context = parts_.transfer.round();
  }
}

void Raft::on_timeout_now(const Message& message) {
  const TransferTarget self{.leads = is_leader(),
                            .leader = leader_,
                            .is_voter = is_voter(),
                            .is_installing = installing_.has_value(),
                            .is_changing = log_.configuration().index > commit_};
  if (may_take_over(self, message, parts_.promise, now_)) {
    start_election(&message);
  }
}

}  // namespace ostraka::protocol::raft
