// Phase 1 for all open slots at once, with reports sent in pieces (Paxos Made Simple, section 3).
// For each slot the new leader proposes the value of the highest reported ballot, or a no-op if no
// value was reported.
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/multi_paxos/internal/quorum_value.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>
#include <utility>

namespace ostraka::protocol::multi_paxos {

// Sends one piece of this acceptor's accepted slots, starting at the requested slot.
void MultiPaxos::report(const Message& message) {
  Message& answer = planted(base::PlantedBug::paxos_promise_before_durable)
                        ? compose(message.from, MessageKind::promise, AppendToken{})
                        : compose(message.from, MessageKind::promise);
  answer.index = message.index;
  answer.commit = commit_;
  std::uint32_t bytes = 0;
  model::LogIndex at = message.index;
  for (; at <= log_.last() && bytes < settings_.max_message_bytes &&
         answer.entries.size() < kEntriesPerMessageMax;
       at = at.next()) {
    if (log_.term_at(at).is_none()) {
      continue;
    }
    const EntryMeta entry = log_.meta_at(at);
    if (!answer.entries.empty() && entry.payload_bytes > settings_.max_message_bytes - bytes) {
      break;
    }
    attach(answer, entry);
    bytes += entry.payload_bytes;
  }
  answer.hint_index = at.prev();
  answer.flags = at > log_.last() ? kFlagLast : 0;
}

void MultiPaxos::attach(Message& message, const EntryMeta& entry) const {
  message.entries.push_back(entry);
  if (entry.kind == EntryKind::configuration) {
    message.configurations.push_back({entry.index, log_.configuration_at(entry.index)});
  }
}

void MultiPaxos::ask_report(const Peer& peer, const Message* timeout_now) {
  Message& request = compose(peer.id, MessageKind::prepare);
  request.index = peer.report_next;
  if (timeout_now != nullptr) {
    request.flags = kFlagTransfer;
    request.hint_term = timeout_now->term;
    request.context = timeout_now->context;
  }
}

// A leader also needs promises from the voters of an upcoming configuration.
bool MultiPaxos::lacks_promises() const {
  return is_leader() ? !has_promises(std::max(parts_.leading.proposed.next(), in_force_from()))
                     : role_ == Role::candidate;
}

// Recovers from a lost prepare or a lost piece of a report.
void MultiPaxos::repeat_prepares() {
  if (!lacks_promises()) {
    return;
  }
  const model::Configuration* change = is_leader() ? nullptr : next_change();
  for (Peer& peer : peers_) {
    const bool will_vote =
        change != nullptr &&
        std::ranges::find(change->voters, peer.id, &model::Member::id) != change->voters.end();
    if (!peer.promised && peer.id != self_ && (peer.incoming || peer.outgoing || will_vote)) {
      peer.report_next = std::max(peer.report_next, commit_.next());
      ask_report(peer, nullptr);
    }
  }
}

void MultiPaxos::on_promise(const Message& message) {
  Peer* peer = find(message.from);
  if (peer == nullptr || (role_ != Role::candidate && !is_leader())) {
    return;
  }
  if (message.reject) {
    peer->answer = Answer::refused;
    // A leader that still needs promises from new voters steps down: the peer has trimmed slots
    // that the leader does not know to be chosen. For any other leader the refusal is merely late.
    const bool lost = is_leader()
                          ? lacks_promises()
                          : outcome_of(electorate_of(commit_.next())) == quorum::Outcome::lost;
    if (lost) {
      become_follower({});
    } else if (role_ == Role::candidate) {
      learn_trimmed_prefix(message.commit);
    }
    return;
  }
  if (peer->promised || message.index != peer->report_next) {
    return;  // a duplicate piece
  }
  if (!adopt(message)) {
    refuse(message);
    return;
  }
  note_candidate();
  if ((message.flags & kFlagLast) == 0) {
    peer->report_next = std::max(message.hint_index.next(), peer->report_next.next());
    ask_report(*peer, nullptr);
    return;
  }
  peer->promised = true;
  parts_.election.learned = std::max(parts_.election.learned, message.commit);
  if (role_ == Role::candidate) {
    try_lead();
  } else {
    extend();
  }
}

// A restart can shorten the chosen prefix of every voter. A learner that the next change makes a
// voter would then reject each prepare for the slots that it has trimmed, and no node could lead.
// The rejection has no values, so each slot needs the reports of a quorum of its own voters.
void MultiPaxos::learn_trimmed_prefix(model::LogIndex chosen) {
  const model::LogIndex upto = std::min(chosen, durable_upto());
  while (commit_ < upto && has_promises(commit_.next())) {
    commit_to(commit_.next());
  }
}

// Records reported values at their original ballots before proposing them again. That is safe: any
// acceptor may report a proposal that was made, because a new proposer takes the value of the
// highest ballot, and all ballots above a chosen value's ballot have the same value. Recorded
// values never count towards a quorum. False for a report that no correct peer sends.
bool MultiPaxos::adopt(const Message& message) {
  const model::LogIndex known = is_leader() ? parts_.leading.proposed : commit_;
  const model::Term best = message.entries.empty()
                               ? model::Term{}
                               : std::ranges::max(message.entries, {}, &EntryMeta::term).term;
  if (planted(base::PlantedBug::paxos_highest_of_log)) {
    if (best < parts_.election.best) {
      return true;
    }
    parts_.election.best = best;
  }
  if ((role_ == Role::candidate && best == hard_.term) ||
      (!message.entries.empty() && message.entries.back().index > known &&
       message.entries.back().index - known > kSlotsAheadMax)) {
    return false;
  }
  for (const EntryMeta& entry : message.entries) {
    if (entry.index <= known || log_.term_at(entry.index) >= entry.term ||
        planted(base::PlantedBug::paxos_noop_over_report)) {
      continue;
    }
    std::shared_ptr<const model::Configuration> configuration;
    for (const ConfigurationAt& at : message.configurations) {
      if (at.index == entry.index) {
        configuration = at.configuration;
      }
    }
    write(entry, std::move(configuration));
    parts_.election.recorded = out_->append.token;
    trace(TraceKind::adopted, entry.index.value(), entry.term.value(), message.from.value());
    if (is_leader()) {
      parts_.leading.inherited = std::max(parts_.leading.inherited, entry.index);
    }
  }
  return true;
}

void MultiPaxos::try_lead() {
  if (role_ != Role::candidate || !is_durable(parts_.election.recorded) ||
      !has_promises(commit_.next())) {
    return;
  }
  // Adopts the reporters' chosen prefix: every value reported for a chosen slot at its ballot or a
  // higher ballot is the chosen value.
  commit_to(std::min(parts_.election.learned, log_.filled()));
  if (has_promises(commit_.next()) && next_voters_have_promised()) {
    lead();
  } else {
    repeat_prepares();  // other voters decide the next slot, or soon will
  }
}

void MultiPaxos::lead() {
  OSTRAKA_ASSERT(role_ == Role::candidate, "only a candidate leads");
  role_ = Role::leader;
  leader_ = self_;
  Leading& leading = parts_.leading;
  leading = Leading{};
  leading.proposed = commit_;
  leading.inherited = std::max(commit_, log_.last());
  for (Peer& peer : peers_) {
    peer.match = planted(base::PlantedBug::paxos_late_accepted) ? peer.match : model::LogIndex{};
    peer.received = {};
    peer.beyond.clear();
    peer.round = 0;
    peer.asked_round = 0;
    peer.sent = {};
    peer.lease_stamp = {};
    peer.heard = now_;
    peer.applied = {};
    peer.received_round = 0;
    peer.disk_full = false;
    peer.unfit = false;
    begin_probe(peer, commit_.next());
  }
  parts_.transfer.note_leader(leader_, hard_.term, *out_);
  send_heartbeats();
  propose_inherited();
  if (leading.proposed >= leading.inherited && may_propose(leading.proposed.next())) {
    // Proposes one new slot, so that the ballot chooses a value even if no slot was open.
    put_at_own_ballot({leading.proposed.next(), hard_.term, EntryKind::noop, 0}, nullptr);
  }
  extend();
  send_to_all();
  update_lease();
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
}

// Runs phase 2 for the slots that earlier leaders may have filled, as far as the window allows.
void MultiPaxos::propose_inherited() {
  Leading& leading = parts_.leading;
  while (leading.proposed < leading.inherited && may_propose(leading.proposed.next())) {
    const model::LogIndex slot = leading.proposed.next();
    EntryMeta entry{slot, hard_.term, EntryKind::noop, 0};
    std::shared_ptr<const model::Configuration> configuration;
    const bool held = !log_.term_at(slot).is_none();
    if (held) {
      const EntryMeta accepted = log_.meta_at(slot);
      entry.kind = accepted.kind;
      entry.payload_bytes = accepted.payload_bytes;
      configuration = log_.configuration_at(slot);
    }
    trace(TraceKind::proposed_again, slot.value(), held ? 0 : 1);
    put_at_own_ballot(entry, std::move(configuration));
  }
}

// Proposes what needs no client: the remaining inherited slots, and the entries that a
// configuration change waits for.
void MultiPaxos::extend() {
  if (!is_leader()) {
    return;
  }
  const model::LogIndex before = parts_.leading.proposed;
  propose_inherited();
  fill_window();
  if (parts_.leading.proposed > before) {
    send_to_all();
  }
  if (!is_voter()) {
    continue_change();
  }
}

}  // namespace ostraka::protocol::multi_paxos
