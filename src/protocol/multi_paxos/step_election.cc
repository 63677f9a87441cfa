// Campaigns and promises (Paxos Made Simple 2.2, phase 1; leases: protocol/core/reads/lease.h).
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/multi_paxos/internal/admission.h"
#include "protocol/multi_paxos/internal/quorum_value.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>

namespace ostraka::protocol::multi_paxos {

void MultiPaxos::on(const Campaign&) {
  if (!is_leader() && role_ != Role::candidate && may_campaign()) {
    start_pre_prepare();
  }
}

void MultiPaxos::on_election_timer() {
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
  // A learner never campaigns, so nothing else makes it forget a leader that has gone silent.
  const bool forgets_leader = role_ == Role::learner && !leader_.is_none() &&
                              now_ - election.heard_leader >= settings_.election_timeout_min;
  // A candidate may have learned of its removal. Its repeated prepares would block other campaigns.
  const bool gives_up = role_ == Role::candidate && !may_campaign();
  if (forgets_leader || gives_up) {
    become_follower({});
  } else if (!may_campaign()) {
    restart_election_period();
  } else if (planted(base::PlantedBug::paxos_no_pre_prepare)) {
    start_phase1(nullptr);
  } else {
    start_pre_prepare();
  }
}

bool MultiPaxos::may_campaign() const {
  // "Unapplied": chosen, but the members' new addresses are not in effect on this node yet. A
  // damaged replica may be unable to apply the change until there is a leader to repair it.
  const bool unapplied = !disk_.unfit && chosen_.index > applied_;
  return is_voter() && !installing_ && !log_lost_ && !unapplied && now_ >= parts_.promise.until;
}

// True if a lease promise or a live leader requires rejecting this candidate.
bool MultiPaxos::competes_with(const Message& message) const {
  const bool transfer = (message.flags & kFlagTransfer) != 0;
  if (is_leader()) {
    if (transfer && message.hint_term == hard_.term && now_ >= parts_.leading.lease_until) {
      return false;
    }
    return now_ < parts_.leading.lease_until ||
           now_ - quorum_heard() < settings_.election_timeout_min;
  }
  if (now_ < parts_.promise.until &&
      !(transfer && parts_.promise.is_released(message.hint_term, message.context, now_))) {
    return true;
  }
  if (transfer || leader_.is_none() || parts_.election.leader_unreachable) {
    return false;
  }
  return now_ - parts_.election.heard_leader < settings_.election_timeout_min;
}

// True if the slots are not trimmed, and do not exceed what a candidate can store.
bool MultiPaxos::can_report_from(model::LogIndex first) const {
  return first > log_.base() && (log_.last() < first || log_.last() - first < kSlotsAheadMax);
}

void MultiPaxos::start_pre_prepare() {
  role_ = Role::pre_candidate;
  leader_ = {};
  ++parts_.election.campaign;
  restart_election_period();
  reads_.fail_forwarded();
  for (Peer& peer : peers_) {
    peer.answer = peer.id == self_ ? Answer::granted : Answer::open;
    if (peer.id != self_ && (peer.incoming || peer.outgoing)) {
      Message& request = compose(peer.id, MessageKind::pre_prepare);
      request.index = commit_.next();
      request.context = parts_.election.campaign;
    }
  }
  if (outcome_of(electorate_of(commit_.next())) == quorum::Outcome::won) {
    start_phase1(nullptr);
  }
}

void MultiPaxos::on_pre_prepare(const Message& message) {
  // A candidate that is still collecting reports is not disturbed either.
  const bool busy = now_ - parts_.election.heard_candidate < settings_.election_timeout_min &&
                    leader_.is_none() && parts_.election.heard_candidate != base::Instant{};
  const bool grant = !busy && !competes_with(message) && can_report_from(message.index);
  trace(grant ? TraceKind::pre_promised : TraceKind::pre_refused, message.from.value());
  Message& answer = compose(message.from, MessageKind::pre_promise);
  answer.reject = !grant;
  answer.context = message.context;
  answer.hint_term = std::max(seen_, hard_.term);
}

void MultiPaxos::on_pre_promise(const Message& message) {
  Peer* peer = find(message.from);
  if (role_ != Role::pre_candidate || peer == nullptr ||
      message.context != parts_.election.campaign) {
    return;
  }
  seen_ = std::max(seen_, message.hint_term);
  peer->answer = message.reject ? Answer::refused : Answer::granted;
  if (outcome_of(electorate_of(commit_.next())) == quorum::Outcome::won) {
    start_phase1(nullptr);
  }
}

// Picks a ballot above all ballots seen, and persists it before sending it, so it is never reused.
void MultiPaxos::start_phase1(const Message* timeout_now) {
  const model::Term ballot = make_ballot(round_of(std::max(seen_, hard_.term)) + 1, self_);
  if (!is_possible_ballot(ballot)) {
    return;  // only a faulty peer can have raised the ballot this high
  }
  if (planted(base::PlantedBug::paxos_ballot_not_durable)) {
    hard_.term = ballot;
    stream_ = {};
  } else {
    promise(ballot);
  }
  role_ = Role::candidate;
  leader_ = {};
  parts_.election.learned = {};
  parts_.election.recorded = {};
  parts_.election.best = {};
  restart_election_period();
  reads_.fail_forwarded();
  for (Peer& peer : peers_) {
    peer.answer = Answer::open;
    peer.promised = false;
    peer.report_next = commit_.next();
    if (peer.id != self_ && (peer.incoming || peer.outgoing)) {
      ask_report(peer, timeout_now);
    }
  }
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
  if (planted(base::PlantedBug::paxos_ballot_not_durable)) {
    find(self_)->promised = true;
    try_lead();
  }
}

void MultiPaxos::on_prepare(const Message& message) {
  const bool can_report = can_report_from(message.index);
  // Already promised: the candidate is retrying, or requests the next piece.
  if (message.term == hard_.term && can_report) {
    note_candidate();
    report(message);
    return;
  }
  if (message.term != hard_.term && competes_with(message)) {
    trace(TraceKind::refused, message.from.value(), message.term.value(), 1);
    return;  // no reply: neither a promise nor a rejection
  }
  if (!can_report) {
    trace(TraceKind::refused, message.from.value(), message.term.value(), 2);
    Message& answer = compose(message.from, MessageKind::promise);
    answer.reject = true;
    answer.hint_term = message.term;
    // A crash may keep a snapshot and lose the promise to its sender. The candidate's reports say
    // nothing about values that a higher ballot chose.
    answer.commit = log_.term_at(commit_) < message.term ? commit_ : model::LogIndex{};
    return;
  }
  promise(message.term);
  become_follower({});
  trace(TraceKind::promised, message.from.value(), message.term.value());
  note_candidate();
  report(message);
}

// Restarts the election timeout while phase 1 progresses, here or at the promised candidate.
void MultiPaxos::note_candidate() {
  if (!is_leader() && leader_.is_none()) {
    parts_.election.heard_candidate = now_;
    restart_election_period();
  }
}

void MultiPaxos::become_follower(model::NodeId leader) {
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

void MultiPaxos::leave_leadership() {
  reads_.fail_pending();
  if (parts_.leading.change) {
    fail(*parts_.leading.change, base::ErrorCode::unknown_outcome);
  }
  parts_.leading = Leading{};
  out_->timers.push_back({kHeartbeatTimer, base::Instant::never()});
}

void MultiPaxos::restart_election_period() {
  Election& election = parts_.election;
  const bool is_short =
      role_ == Role::pre_candidate && election.leader_unreachable && election.short_rounds > 0;
  election.short_rounds -= is_short ? 1 : 0;
  election.timeout = random_election_timeout(settings_, is_short, prng_);
  postpone_election(now_ + election.timeout);
}

void MultiPaxos::postpone_election(base::Instant deadline) {
  parts_.election.deadline = deadline;
  if (!is_leader()) {
    parts_.election.timer.arm(deadline, *out_);
  }
}

}  // namespace ostraka::protocol::multi_paxos
