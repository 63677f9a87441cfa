// Elections: pre-vote, votes and lease promises (Raft paper 5.2, 5.4.1, 6; thesis 9.6).
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/raft/raft.h"

#include <algorithm>

namespace ostraka::protocol::raft {

void Raft::on(const Campaign&) {
  if (is_leader() || role_ == Role::candidate) {
    return;
  }
  if (may_campaign()) {
    start_pre_vote();
  }
}

void Raft::on_election_timer() {
  Election& election = parts_.election;
  election.timer.fired();
  if (is_leader()) {
    return;
  }
  if (now_ < election.deadline) {
    postpone_election(election.deadline);
    return;
  }
  if (now_ < parts_.promise.until) {
    postpone_election(parts_.promise.until);
    return;
  }
  if (role_ == Role::learner && !may_campaign() && !leader_.is_none() &&
      now_ - election.heard_leader >= settings_.election_timeout_min) {
    // A learner never campaigns, so nothing else makes it forget a leader that has gone silent.
    become_follower(hard_.term, {});
  } else if (!may_campaign()) {
    restart_election_period();
  } else if (planted(base::PlantedBug::raft_no_prevote)) {
    start_election(nullptr);
  } else {
    start_pre_vote();
  }
}

bool Raft::may_campaign() const {
  // "Unapplied": committed, but the members' new addresses are not in effect on this node yet. A
  // damaged replica may be unable to apply the change until there is a leader to repair it.
  const ConfigurationAt& newest = log_.configuration();
  const bool unapplied = !disk_.unfit && newest.index > applied_ && newest.index <= commit_;
  return may_lead() && !installing_ && !log_lost_ && !unapplied && now_ >= parts_.promise.until;
}

bool Raft::is_promise_released(const Message& message) const {
  return (message.flags & kFlagTransfer) != 0 &&
         parts_.promise.is_released(message.hint_term, message.context, now_);
}

// True when a promise or a live leader forbids a vote and a pre-vote for the sender.
bool Raft::competes_with(const Message& message) const {
  const bool transfer = (message.flags & kFlagTransfer) != 0;
  if (is_leader()) {
    if (transfer && message.hint_term == hard_.term && now_ >= parts_.leading.lease_until) {
      return false;
    }
    return now_ < parts_.leading.lease_until ||
           now_ - quorum_heard() < settings_.election_timeout_min;
  }
  if (now_ < parts_.promise.until && !is_promise_released(message)) {
    return true;
  }
  if (transfer || leader_.is_none() || parts_.election.leader_unreachable) {
    return false;
  }
  return now_ - parts_.election.heard_leader < settings_.election_timeout_min;
}

// Section 5.4.1: compares the terms of the last entries, then the lengths of the logs.
bool Raft::is_up_to_date(const Message& message) const {
  if (planted(base::PlantedBug::raft_votes_past_discarded) && configuration().is_log_only(self_) &&
      message.index < log_.base()) {
    return true;
  }
  if (message.log_term != log_.last_term()) {
    return message.log_term > log_.last_term();
  }
  return message.index >= log_.last();
}

void Raft::start_pre_vote() {
  role_ = Role::pre_candidate;
  if (!planted(base::PlantedBug::raft_leader_kept_in_prevote)) {
    leader_ = {};
  }
  ++parts_.election.campaign;
  restart_election_period();
  for (Peer& peer : peers_) {
    peer.ballot = peer.id == self_ ? Ballot::granted : Ballot::open;
  }
  reads_.fail_forwarded();
  request_votes(MessageKind::pre_vote, nullptr);
  count_ballots();
}

void Raft::start_election(const Message* timeout_now) {
  const model::Term given_up = hard_.term;
  role_ = Role::candidate;
  leader_ = {};
  hard_.term = hard_.term.next();
  hard_.vote = self_;
  matched_ = {};
  durability_.ack_owed = false;
  persist_hard_state();
  restart_election_period();
  for (Peer& peer : peers_) {
    peer.ballot = Ballot::open;  // its own vote counts when it is durable
  }
  reads_.fail_forwarded();
  OSTRAKA_ASSERT(timeout_now == nullptr || timeout_now->term == given_up,
                 "told to campaign by another term's leader");
  request_votes(MessageKind::vote, timeout_now);
}

void Raft::request_votes(MessageKind kind, const Message* timeout_now) {
  for (const Peer& peer : peers_) {
    if (peer.id == self_ || (!peer.incoming && !peer.outgoing)) {
      continue;
    }
    Message& request = compose(peer.id, kind);
    request.index = log_.last();
    request.log_term = log_.last_term();
    request.context = parts_.election.campaign;
    if (timeout_now != nullptr) {
      request.flags = kFlagTransfer;
      request.hint_term = timeout_now->term;
      request.context = timeout_now->context;
    }
  }
}

void Raft::on_pre_vote(const Message& message) {
  if (Peer* peer = find(message.from); peer != nullptr && is_leader()) {
    peer->pause_until = {};  // it has restarted, or has otherwise lost its leader
  }
  const bool grant = !competes_with(message) && is_up_to_date(message);
  trace(grant ? TraceKind::pre_vote_granted : TraceKind::pre_vote_refused, message.from.value(),
        message.term.value() + 1);
  Message& answer = compose(message.from, MessageKind::pre_vote_ack);
  answer.reject = !grant;
  answer.context = message.context;
}

void Raft::on_pre_vote_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (role_ != Role::pre_candidate || peer == nullptr ||
      message.context != parts_.election.campaign) {
    return;
  }
  peer->ballot = message.reject ? Ballot::refused : Ballot::granted;
  if (message.reject) {
    retry_vote_requests_soon();
  }
  count_ballots();
}

// A voter that refuses may have heard the leader one heartbeat later, and will time out soon.
void Raft::retry_vote_requests_soon() {
  const base::Instant soon = now_ + random_election_timeout(settings_, true, prng_);
  if (soon < parts_.election.deadline) {
    postpone_election(soon);
  }
}

void Raft::on_vote(const Message& message) {
  // settle_term() has already enforced lease promises and adopted a newer term.
  const bool free = hard_.vote.is_none() || hard_.vote == message.from ||
                    planted(base::PlantedBug::raft_vote_twice);
  const bool grant = free && leader_.is_none() && role_ != Role::leader && is_up_to_date(message);
  if (grant) {
    if (hard_.vote != message.from) {
      hard_.vote = message.from;
      persist_hard_state();
    }
    restart_election_period();
    trace(TraceKind::vote_granted, message.from.value(), message.term.value());
  } else {
    trace(TraceKind::vote_refused, message.from.value(), message.term.value(), 0);
  }
  const AppendToken after =
      planted(base::PlantedBug::raft_vote_before_durable) ? AppendToken{} : durability_.hard_state;
  compose(message.from, MessageKind::vote_ack, after).reject = !grant;
}

void Raft::on_vote_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (role_ != Role::candidate || peer == nullptr) {
    return;
  }
  if (peer->ballot == Ballot::open) {
    peer->ballot = message.reject ? Ballot::refused : Ballot::granted;
  }
  count_ballots();
}

quorum::Tally Raft::tally(bool outgoing) const {
  quorum::Tally tally;
  for (const Peer& peer : peers_) {
    if (outgoing ? peer.outgoing : peer.incoming) {
      ++tally.voters;
      tally.granted += peer.ballot == Ballot::granted ? 1 : 0;
      tally.refused += peer.ballot == Ballot::refused ? 1 : 0;
    }
  }
  return tally;
}

void Raft::count_ballots() {
  const quorum::Outcome outcome = quorum::joint_outcome(tally(false), tally(true));
  if (outcome == quorum::Outcome::won) {
    if (role_ == Role::pre_candidate) {
      start_election(nullptr);
    } else {
      become_leader();
    }
  } else if (outcome == quorum::Outcome::lost && role_ == Role::candidate) {
    become_follower(hard_.term, {});
  }
}

void Raft::become_leader() {
  OSTRAKA_ASSERT(role_ == Role::candidate, "only a candidate is elected");
  role_ = Role::leader;
  leader_ = self_;
  parts_.leading = Leading{};
  parts_.leading.first_of_term = log_.last().next();
  for (model::LogIndex i = commit_.next(); i <= log_.last(); i = i.next()) {
    parts_.leading.uncommitted_bytes += log_.bytes_at(i) + kEntryOverheadBytes;
  }
  for (Peer& peer : peers_) {
    peer.match = peer.id == self_ ? durability_.log.index() : model::LogIndex{};
    peer.received = {};
    peer.round = 0;
    peer.asked_round = 0;
    peer.sent = {};
    peer.lease_stamp = {};
    peer.heard = now_;
    peer.pause_until = {};
    peer.commit_sent = {};
    peer.disk_full = false;
    peer.unfit = false;
    peer.begin_probe(log_.last().next(), now_);
  }
  parts_.transfer.note_leader(leader_, hard_.term, *out_);
  send_heartbeats();
  // Section 8: committing an entry of its own term tells the leader the commit index.
  append_own(EntryKind::noop, 0, nullptr);
  update_lease();
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
}

void Raft::become_follower(model::Term term, model::NodeId leader) {
  OSTRAKA_ASSERT(term >= hard_.term, "terms never decrease");
  if (term > hard_.term) {
    hard_.term = term;
    hard_.vote = {};
    matched_ = {};
    durability_.ack_owed = false;
    persist_hard_state();
  }
  const bool led = is_leader();
  const bool new_leader = leader_ != leader;
  role_ = is_voter() ? Role::follower : Role::learner;
  leader_ = leader;
  if (led) {
    leave_leadership();
  }
  if (new_leader) {
    parts_.election.leader_unreachable = false;
    parts_.election.heard_leader = now_;
    reads_.fail_forwarded();
    parts_.transfer.note_leader(leader_, hard_.term, *out_);
  }
  restart_election_period();
}

void Raft::leave_leadership() {
  reads_.fail_pending();
  if (parts_.leading.change) {
    fail(*parts_.leading.change, base::ErrorCode::unknown_outcome);
  }
  parts_.leading = Leading{};
  out_->timers.push_back({kHeartbeatTimer, base::Instant::never()});
}

// A log-only leader would have to hand over, so the full replicas get the first chance.
base::Duration Raft::campaign_delay() const {
  return configuration().is_log_only(self_) ? settings_.election_timeout_min : base::Duration();
}

void Raft::restart_election_period() {
  Election& election = parts_.election;
  const bool is_short =
      role_ == Role::pre_candidate && election.leader_unreachable && election.short_rounds > 0;
  election.short_rounds -= is_short ? 1 : 0;
  election.timeout = random_election_timeout(settings_, is_short, prng_) + campaign_delay();
  postpone_election(now_ + election.timeout);
}

void Raft::postpone_election(base::Instant deadline) {
  parts_.election.deadline = deadline;
  if (!is_leader()) {
    parts_.election.timer.arm(deadline, *out_);
  }
}

}  // namespace ostraka::protocol::raft
