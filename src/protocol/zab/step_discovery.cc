// Phase 1, discovery (the paper, section 4; Medeiros, algorithm 1). A prospective leader proposes
// an epoch above all epochs that a quorum has accepted, and verifies that no history in that quorum
// is later than its own. A voter accepts an epoch from only one leader, so at most one leader per
// epoch completes this phase.
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/core/election.h"
#include "protocol/zab/internal/quorum_value.h"
#include "protocol/zab/zab.h"

#include <algorithm>
#include <tuple>

namespace ostraka::protocol::zab {

void Zab::follow(model::NodeId leader) {
  OSTRAKA_ASSERT(leader != self_ && !leads(), "a leader follows nobody");
  Election& election = parts_.election;
  phase_ = Phase::discovery;
  leader_ = leader;
  parts_.following = {.session = parts_.following.session + 1,
                      .since = now_,
                      .introduced = false,
                      .ack_new_leader_owed = false,
                      .matched = {}};
  durability_.ack_owed = false;
  reads_.fail_forwarded();
  election.decide_at = base::Instant::never();
  election.repeat_at = base::Instant::never();
  election.timeout = random_election_timeout(settings_, false, prng_);
  hear_leader();
  arm_election(election.deadline);
  send_follower_info();
}

// Sends CEPOCH; repeated until it is answered.
void Zab::send_follower_info() {
  Message& message = compose(leader_, MessageKind::follower_info);
  message.context = parts_.following.session;
  message.index = log_.last();
  message.log_term = log_.last_term();
  if (phase_ == Phase::discovery) {
    out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
  }
}

void Zab::begin_leading() {
  OSTRAKA_ASSERT(!leads(), "it leads already");
  phase_ = Phase::discovery;
  leader_ = self_;
  parts_.election.decide_at = base::Instant::never();
  parts_.election.repeat_at = base::Instant::never();
  parts_.leading = Leading{};
  parts_.leading.began = now_;
  reads_.fail_forwarded();
  for (Peer& peer : peers_) {
    peer.acked = false;
    peer.adopted = false;
    peer.match = {};
    peer.sent = {};
    peer.round = 0;
    peer.asked_round = 0;
    peer.session = 0;
    peer.lease_stamp = {};
    peer.heard = now_;
    peer.disk_full = false;
    peer.unfit = false;
    end_session(peer);
  }
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
  announce();
  choose_epoch();
}

void Zab::on_follower_info(const Message& message) {
  if (follows(message.from) && phase_ == Phase::broadcast && message.term == hard_.term) {
    // The leader of this epoch now follows this node, so it has given up; hand_over is late or
    // lost.
    Message implied = message;
    implied.hint_index = model::LogIndex{self_.value()};
    on_hand_over(implied);
  }
  Peer* peer = find(message.from);
  if (!leads() || peer == nullptr) {
    return;
  }
  if (parts_.leading.chosen && message.term > hard_.term) {
    give_up(Reason::later_epoch);
    return;
  }
  note_heard(*peer);
  if (peer->session != message.context || !peer->joined) {
    end_session(*peer);
    peer->session = message.context;
    peer->joined = true;
    peer->accepted = std::max(message.term, message.log_term);
  }
  if (parts_.leading.chosen) {
    if (!peer->answered) {
      send_new_epoch(*peer);
    }
  } else {
    choose_epoch();
    if (!parts_.leading.chosen) {
      notify(message.from);  // tells the follower that this node waits for more followers
    }
  }
}

// "e' such that it is later than any epoch received in a CEPOCH message" of a quorum.
void Zab::choose_epoch() {
  if (!is_quorum([this](const Peer& peer) { return peer.joined || peer.id == self_; })) {
    return;
  }
  model::Term epoch = std::max(hard_.term, log_.last_term());
  for (const Peer& peer : peers_) {
    if (peer.joined) {
      epoch = std::max(epoch, peer.accepted);
    }
  }
  parts_.leading.chosen = true;
  parts_.leading.former = hard_.second_term;
  hard_.term = epoch.next();
  hard_.vote = self_;
  persist_hard_state();
  durability_.accepted = out_->append.token;
  trace(TraceKind::epoch_proposed, hard_.term.value());
  for (const Peer& peer : peers_) {
    if (peer.joined) {
      send_new_epoch(peer);
    }
  }
}

void Zab::send_new_epoch(const Peer& peer) {
  Message& message = compose(peer.id, MessageKind::new_epoch);
  message.context = peer.session;
  message.flags = phase_ >= Phase::synchronisation ? kFlagEstablished : 0;
}

// While a promise to another leader holds, that leader may be serving lease reads. The exception is
// an epoch that a quorum has accepted: each of those voters first waited out its promise, and makes
// no new promise to an earlier leader.
bool Zab::may_accept(const Message& new_epoch) const {
  return (new_epoch.flags & kFlagEstablished) != 0 || now_ >= parts_.promise.until ||
         parts_.promise.leader == new_epoch.from;
}

void Zab::on_new_epoch(const Message& message) {
  if (!follows(message.from) || installing_) {
    return;
  }
  hear_leader();
  if (message.context != parts_.following.session) {
    send_follower_info();  // a late follower_info opened an older session on the leader
    return;
  }
  bool reject = false;
  if (message.term > hard_.term) {
    if (!may_accept(message)) {
      trace(TraceKind::epoch_refused, message.term.value(), message.from.value(), 1);
      return;  // the leader will retry
    }
    hard_.term = message.term;
    hard_.vote = message.from;
    parts_.following.matched = {};
    parts_.following.introduced = false;
    parts_.following.ack_new_leader_owed = false;
    durability_.ack_owed = false;
    phase_ = Phase::synchronisation;
    if (planted(base::PlantedBug::zab_epoch_before_history)) {
      hard_.second_term = hard_.term;
    }
    persist_hard_state();
    durability_.accepted = out_->append.token;
    trace(TraceKind::epoch_accepted, hard_.term.value(), message.from.value());
  } else if (hard_.vote != message.from && (message.flags & kFlagEstablished) != 0) {
    // A quorum accepted the epoch from the sender, so this node's earlier choice can never win it.
    hard_.vote = message.from;
    persist_hard_state();
    durability_.accepted = out_->append.token;
  } else if (hard_.vote != message.from && !planted(base::PlantedBug::zab_accept_epoch_twice)) {
    reject = true;
    trace(TraceKind::epoch_refused, message.term.value(), message.from.value(), 2);
  }
  if (phase_ == Phase::discovery && !reject) {
    phase_ = Phase::synchronisation;
  }
  Message& answer = compose(message.from, MessageKind::ack_epoch);
  answer.reject = reject;
  answer.context = message.context;
  answer.hint_term = hard_.second_term;
  answer.index = log_.last();
  answer.log_term = log_.last_term();
}

// Compares an ACK-E: first the follower's current epoch, then its last zxid.
bool Zab::is_later_than_own(const Message& message) const {
  if (planted(base::PlantedBug::zab_elect_by_counter)) {
    return false;
  }
  return std::tuple(message.hint_term, message.log_term, message.index) >
         std::tuple(parts_.leading.former, log_.last_term(), log_.last());
}

void Zab::on_ack_epoch(const Message& message) {
  Peer* peer = find(message.from);
  if (peer == nullptr) {
    return;
  }
  const bool discovers = phase_ == Phase::discovery;
  if (message.reject) {
    if (discovers) {
      give_up(Reason::no_epoch);  // another leader has this epoch, or will have
    }
    return;
  }
  if (discovers && is_later_than_own(message)) {
    give_up(Reason::later_history);  // that follower should lead
    return;
  }
  note_heard(*peer);
  peer->acked = true;
  if (peer->joined && !peer->answered && peer->session == message.context) {
    peer->answered = true;
    start_session(*peer, message.index, message.log_term);
  }
  if (discovers) {
    count_epoch_acks();
  }
}

// The leader's own acceptance is always required, and counts once it is durable.
void Zab::count_epoch_acks() {
  if (!parts_.leading.chosen || !is_durable(durability_.accepted)) {
    return;
  }
  if (Peer* self = find(self_); self != nullptr) {
    self->acked = true;
  }
  if (is_quorum([](const Peer& peer) { return peer.acked; })) {
    begin_synchronisation();
  }
}

void Zab::give_up(Reason reason) {
  leave_leadership(reason);
  look_for_leader();
}

// The node never resumes this epoch; it can lead again only in a later epoch.
void Zab::leave_leadership(Reason reason) {
  trace(TraceKind::given_up, hard_.term.value(), static_cast<std::uint64_t>(reason));
  reads_.fail_pending();
  if (parts_.leading.change) {
    fail(*parts_.leading.change, base::ErrorCode::unknown_outcome);
  }
  parts_.leading = Leading{};
  phase_ = Phase::election;
  leader_ = {};
  out_->timers.push_back({kHeartbeatTimer, base::Instant::never()});
}

}  // namespace ostraka::protocol::zab
