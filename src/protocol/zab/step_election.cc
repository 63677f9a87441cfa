// Phase 0, fast leader election (Medeiros, section 4.2 and algorithm 4). Each looking node
// announces its vote, adopts any better vote, and decides once a quorum has agreed for a while. The
// election is only an oracle: safety comes from discovery and synchronisation.
#include "base/planted_bug.h"
#include "protocol/core/membership.h"
#include "protocol/zab/internal/quorum_value.h"
#include "protocol/zab/zab.h"

#include <algorithm>
#include <tuple>
#include <vector>

namespace ostraka::protocol::zab {
namespace {

Vote vote_of(const Message& message) {
  return {message.hint_term, message.log_term, message.index,
          model::NodeId{static_cast<std::uint32_t>(message.hint_index.value())}};
}

}  // namespace

bool Zab::is_looking() const {
  return phase_ == Phase::election && parts_.election.repeat_at != base::Instant::never();
}

void Zab::on(const Campaign&) {
  if (!leads() && !log_lost_ && now_ >= parts_.promise.until) {
    look_for_leader();
  }
}

void Zab::on_election_timer() {
  Election& election = parts_.election;
  election.timer.fired();
  if (leads()) {
    return;
  }
  if (is_looking()) {
    continue_election();
  } else if (now_ < election.deadline) {
    arm_election(election.deadline);
  } else if (now_ < parts_.promise.until) {
    arm_election(parts_.promise.until);
  } else {
    look_for_leader();
  }
}

void Zab::continue_election() {
  Election& election = parts_.election;
  if (now_ >= election.decide_at) {
    decide();
    return;
  }
  if (now_ >= election.repeat_at) {
    election.repeat_after = std::min(election.repeat_after * 2, settings_.election_timeout_min);
    election.repeat_at = now_ + election.repeat_after;
    announce();
  }
  arm_election(std::min(election.decide_at, election.repeat_at));
}

Vote Zab::own_vote() const { return {hard_.second_term, log_.last_term(), log_.last(), self_}; }

// Compares epoch, then zxid, then node id (Medeiros, 4.2). With equal histories, a member of the
// newest configuration beats a server that is being removed.
bool Zab::is_better(const Vote& vote, const Vote& than) const {
  if (planted(base::PlantedBug::zab_elect_by_counter)) {
    return vote.index != than.index ? vote.index > than.index : vote.id > than.id;
  }
  const auto key = [this](const Vote& of) {
    const Peer* peer = find(of.id);
    const bool member = peer != nullptr && (peer->incoming || peer->outgoing);
    return std::tuple(of.epoch, of.log_term, of.index, member, of.id);
  };
  return key(vote) > key(than);
}

// Members are eligible. So is a non-member with a later history, because the local configuration
// may then be stale. A non-member with an equal history is not needed.
bool Zab::is_votable(const Vote& vote) const {
  const Peer* peer = find(vote.id);
  if (peer != nullptr && now_ < peer->suspected_until) {
    return false;
  }
  Vote own = own_vote();
  own.id = vote.id;
  return (peer != nullptr && (peer->incoming || peer->outgoing)) || vote > own;
}

// Withholds votes from a candidate that repeatedly fails to lead. Votes are relayed, so nodes that
// cannot reach the best candidate would otherwise elect it forever. A single failure may be message
// loss. The penalty lasts long enough to try other candidates as often.
void Zab::suspect(model::NodeId candidate) {
  if (Peer* peer = find(candidate); peer != nullptr && ++peer->failures > 1) {
    peer->suspected_until = now_ + settings_.election_timeout_max * 3;
  }
}

// Starts a new round. Nodes that may not lead do not vote; they wait for an invitation.
void Zab::look_for_leader() {
  Election& election = parts_.election;
  if (phase_ == Phase::discovery || phase_ == Phase::synchronisation) {
    suspect(leader_);
  }
  phase_ = Phase::election;
  leader_ = {};
  parts_.following.introduced = false;
  parts_.following.ack_new_leader_owed = false;
  parts_.following.matched = {};
  durability_.ack_owed = false;
  election.leader_unreachable = false;
  reads_.fail_forwarded();
  // A server outside its own newest configuration is a last resort, so it lets members go first.
  const bool waits = !is_voter() && !election.waited;
  election.waited = waits;
  if (!may_lead(self_) || installing_ || waits) {
    look_later(now_ + settings_.election_timeout_max);
    return;
  }
  ++election.round;
  for (Peer& peer : peers_) {
    peer.vote.reset();
    peer.serves = {};
  }
  election.repeat_after = settings_.heartbeat_interval * 2;
  election.repeat_at = now_ + election.repeat_after;
  take_vote(own_vote());
}

void Zab::look_later(base::Instant when) {
  parts_.election.decide_at = base::Instant::never();
  parts_.election.repeat_at = base::Instant::never();
  parts_.election.deadline = when;
  arm_election(when);
}

void Zab::take_vote(const Vote& vote) {
  Election& election = parts_.election;
  election.vote = vote;
  election.decide_at = base::Instant::never();
  if (Peer* self = find(self_); self != nullptr) {
    self->vote = vote;
  }
  trace(TraceKind::vote, vote.id.value(), election.round, vote.index.value());
  announce();
  judge_election();
}

// Notifies every node that may lead: a server outside the newest configuration needs its votes.
void Zab::announce() {
  std::vector<model::NodeId> told = {self_};
  const auto tell = [&](const std::vector<model::Member>& members) {
    for (const model::Member& member : members) {
      if (std::find(told.begin(), told.end(), member.id) == told.end()) {
        told.push_back(member.id);
        notify(member.id);
      }
    }
  };
  const std::vector<ConfigurationAt>& known = log_.configurations();
  for (std::size_t i = known.size(); i-- > 0;) {
    tell(known[i].configuration->voters);
    tell(known[i].configuration->voters_outgoing);
    if (known[i].index <= commit_) {
      break;
    }
  }
  if (is_looking() && std::find(told.begin(), told.end(), parts_.election.vote.id) == told.end()) {
    notify(parts_.election.vote.id);
  }
}

void Zab::notify(model::NodeId to) {
  const Vote vote = phase_ == Phase::election ? parts_.election.vote : own_vote();
  const model::NodeId id = phase_ == Phase::election ? vote.id : leader_;
  Message& message = compose(to, MessageKind::notification);
  message.flags = phase_ == Phase::election ? kLooking : leads() ? kLeading : kFollowing;
  message.context = parts_.election.round;
  message.hint_term = vote.epoch;
  message.log_term = vote.log_term;
  message.index = vote.index;
  message.hint_index = model::LogIndex{id.value()};
}

void Zab::on_notification(const Message& message) {
  const bool looks = message.flags == kLooking;
  if (message.from == leader_ && message.flags == kLeading && is_waiting()) {
    hear_leader();
    return;
  }
  if (looks && support(message)) {
    return;
  }
  if (const Vote vote = vote_of(message); !may_lead(message.from) && !is_votable(vote)) {
    // A removed server may have forgotten that its removal is committed. Unless it hears a better
    // vote, it keeps the votes of nodes with a stale configuration, and no candidate wins.
    if (looks && is_looking() && vote.id == message.from &&
        message.context <= parts_.election.round && is_better(parts_.election.vote, vote)) {
      notify(message.from);
    }
    return;
  }
  if (phase_ != Phase::election) {
    if (looks) {
      answer_notification(message);
    }
    return;
  }
  if (!is_looking()) {
    if (!looks || now_ < parts_.promise.until || !is_voter()) {
      return;
    }
    look_for_leader();
    if (!is_looking()) {
      return;
    }
  }
  count_notification(message);
}

// A node that is being added may not lead according to its own history, but may be a voter
// according to a candidate's. It supports the best candidate that asks, and follows it at once.
bool Zab::support(const Message& message) {
  Election& election = parts_.election;
  const Vote vote = vote_of(message);
  const bool again = leader_ == message.from && is_waiting();
  const bool follows_worse =
      phase_ == Phase::election || (phase_ == Phase::discovery && vote > election.vote);
  if (may_lead(self_) || vote.id != message.from || leads() || installing_ ||
      (!follows_worse && !again) || now_ < parts_.promise.until) {
    return false;
  }
  Vote own = own_vote();
  own.id = vote.id;
  if (vote < own) {
    return false;
  }
  phase_ = again ? phase_ : Phase::election;
  election.round = message.context;
  election.vote = vote;
  notify(message.from);
  if (again) {
    hear_leader();
    send_follower_info();
  } else {
    follow(message.from);
  }
  return true;
}

// The sender is looking for a leader, while this node follows or leads.
void Zab::answer_notification(const Message& message) {
  if (leads()) {
    if (parts_.leading.chosen && message.term > hard_.term) {
      give_up(Reason::later_epoch);  // the sender cannot follow this epoch
      return;
    }
    if (Peer* peer = find(message.from); peer != nullptr) {
      end_session(*peer);
    }
    notify(message.from);
    return;
  }
  if (leader_ == message.from && message.context == parts_.election.round &&
      vote_of(message).id == message.from && is_waiting()) {
    hear_leader();  // the candidate has not decided yet
    notify(message.from);
    return;
  }
  const bool gave_up = leader_ == message.from && message.term >= hard_.term;
  if (gave_up && parts_.promise.leader == message.from) {
    // A leader never resumes an epoch, so its lease has ended for good.
    parts_.promise.until = now_;
  }
  const bool silent = parts_.election.leader_unreachable ||
                      now_ - parts_.election.heard_leader >= settings_.election_timeout_min;
  if ((gave_up || silent) && now_ >= parts_.promise.until) {
    look_for_leader();
    if (is_looking()) {
      count_notification(message);
    }
    return;
  }
  if (leader_ == message.from) {
    parts_.election.round =
        std::max(parts_.election.round, message.context);  // this node still supports it
  }
  notify(message.from);
}

void Zab::count_notification(const Message& message) {
  Election& election = parts_.election;
  // Null for a non-member that may lead, but whose vote does not count.
  Peer* peer = find(message.from);
  const Vote vote = vote_of(message);
  if (peer != nullptr) {
    peer->serves = message.flags != kLooking ? vote.id : model::NodeId{};
  }
  if (message.flags != kLooking) {
    if (peer != nullptr && message.context == election.round && vote.id == election.vote.id) {
      peer->vote = election.vote;  // the peer has already decided as this node would
      judge_election();
    }
    if (is_looking() && message.flags == kLeading && message.context == election.round &&
        message.from == election.vote.id) {
      follow(message.from);  // the sender has won, with this node's vote
    } else if (is_looking()) {
      join_serving_leader();
    }
    return;
  }
  if (message.context < election.round) {
    notify(message.from);  // the sender lags, and will adopt this round
    return;
  }
  if (message.context > election.round) {
    election.round = message.context;
    for (Peer& each : peers_) {
      each.vote.reset();
    }
    if (peer != nullptr) {
      peer->vote = vote;
    }
    // A node that has long lacked a quorum gives up the advantage of its ID. It may reach too few
    // nodes to win, while a neighbour with an equal history needs its vote.
    const Vote own = own_vote();
    const bool gives_way = election.repeat_after >= settings_.election_timeout_min &&
                           vote == Vote{own.epoch, own.log_term, own.index, message.from};
    take_vote(is_votable(vote) && (gives_way || is_better(vote, own)) ? vote : own);
    return;
  }
  if (peer != nullptr) {
    peer->vote = vote;
  }
  const bool yields = message.from == election.vote.id && vote.id != message.from;
  if (yields) {
    // The candidate itself votes for another node, so it can no longer win.
    const Vote own = own_vote();
    take_vote(is_votable(vote) && is_better(vote, own) ? vote : own);
  } else if (is_votable(vote) && is_better(vote, election.vote)) {
    take_vote(vote);
  } else {
    judge_election();
  }
}

// Decides once a quorum shares this node's vote and no better vote has arrived for a heartbeat
// interval, or at once if no voter is left that could send a better vote.
void Zab::judge_election() {
  Election& election = parts_.election;
  const auto agrees = [&election](const Peer& peer) { return peer.vote == election.vote; };
  if (!is_quorum(agrees)) {
    election.decide_at = base::Instant::never();
  } else if (std::all_of(peers_.begin(), peers_.end(), [&](const Peer& peer) {
               return agrees(peer) || (!peer.incoming && !peer.outgoing);
             })) {
    decide();
    return;
  } else if (election.decide_at == base::Instant::never()) {
    election.decide_at = now_ + settings_.heartbeat_interval;
  }
  arm_election(std::min(election.decide_at, election.repeat_at));
}

// Leaves the election if a quorum follows one leader and that leader confirms its role.
void Zab::join_serving_leader() {
  for (const Peer& leader : peers_) {
    if (leader.serves == leader.id && leader.id != self_ &&
        is_quorum([&leader](const Peer& peer) { return peer.serves == leader.id; })) {
      follow(leader.id);
      return;
    }
  }
}

void Zab::decide() {
  const Vote vote = parts_.election.vote;
  trace(TraceKind::decided, vote.id.value(), parts_.election.round);
  if (vote.id == self_) {
    begin_leading();
  } else {
    follow(vote.id);
  }
}

// Waits for a live candidate that has no quorum yet. The wait is bounded: it may never get one.
bool Zab::is_waiting() const {
  return phase_ == Phase::discovery && !leads() &&
         now_ - parts_.following.since < settings_.election_timeout_max * 2;
}

void Zab::hear_leader() {
  Election& election = parts_.election;
  election.heard_leader = now_;
  election.leader_unreachable = false;
  election.deadline = now_ + election.timeout;
}

}  // namespace ostraka::protocol::zab
