#include "protocol/raft/raft.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/raft/internal/admission.h"
#include "protocol/raft/internal/quorum_value.h"

#include <algorithm>
#include <variant>

namespace ostraka::protocol::raft {

Raft::Raft(model::NodeId self, const Settings& settings, const Recovered& recovered,
           std::uint64_t seed, base::Instant started)
    : self_(self),
      settings_(settings),
      prng_(seed),
      now_(started),
      hard_(recovered.hard_state),
      log_(recovered),
      commit_(recovered.applied),
      applied_(recovered.applied) {
  OSTRAKA_ASSERT(!self.is_none(), "a node needs an identity");
  OSTRAKA_ASSERT(applied_ >= log_.base() && applied_ <= log_.last(),
                 "the applied index lies outside the log");
  durability_.log.start_at(log_.last());
  // Start at a random number, so that a late reply from before a restart matches no read.
  reads_.start_numbers_at(prng_.next() >> 1);
  parts_.election.campaign = prng_.next() >> 1;
  reported_.apply_upto = applied_;
  const auto trace_kind = static_cast<std::uint16_t>(TraceKind::transfer);
  parts_.transfer = Transfer(self_, settings_.trace ? trace_kind : std::uint16_t{0});
  adopt_configuration();
  role_ = is_voter() ? Role::follower : Role::learner;
  reported_.role = {role_, hard_.term, leader_};
  // A node without a term has never answered a leader.
  if (!hard_.term.is_none() && !has_led_alone() &&
      !planted(base::PlantedBug::raft_vote_after_restart_within_promise)) {
    const base::Instant over = started + settings_.lease;
    const bool for_ever = planted(base::PlantedBug::raft_restart_promise_for_ever);
    parts_.promise = {.until = over,
                      .term = hard_.term,
                      .prior_promise_until = for_ever ? base::Instant::never() : over};
  }
}

void Raft::step(const Event& event, Effects& effects) {
  OSTRAKA_ASSERT(event.now >= now_, "the monotonic clock went backwards");
  now_ = event.now;
  out_ = &effects;
  std::visit([this](const auto& body) { on(body); }, event.body);
  finish();
  out_ = nullptr;
}

void Raft::finish() {
  if (out_->append.present) {
    durability_.writes.close(out_->append, hard_.term, log_.last());
    durability_.log.add(out_->append.token, log_.last());
  }
  reported_.report_apply(std::min(commit_, durability_.log.index()), *out_);
  const RoleChange now{role_, hard_.term, leader_};
  if (reported_.report_role(now, *out_)) {
    trace(TraceKind::role, static_cast<std::uint64_t>(now.role), now.term.value(),
          now.leader.value());
  }
}

void Raft::persist_hard_state() {
  open_append();
  out_->append.hard_state = hard_;
  durability_.hard_state = out_->append.token;
}

Message& Raft::compose(model::NodeId to, MessageKind kind, AppendToken after) {
  Message& message = durability_.writes.message_after(after, *out_);
  message.from = self_;
  message.to = to;
  message.kind = static_cast<std::uint8_t>(kind);
  message.term = hard_.term;
  return message;
}

// Every message carries the sender's term, so it is sent only once that term is durable.
Message& Raft::compose(model::NodeId to, MessageKind kind) {
  return compose(to, kind, durability_.hard_state);
}

void Raft::fail(RequestId id, base::ErrorCode code) {
  out_->failed.push_back({id, code, leader_ == self_ ? model::NodeId{} : leader_});
}

// Drops a message that no correct peer sends.
void Raft::refuse(model::NodeId from, std::uint8_t kind) {
  out_->message_refused = true;
  trace(TraceKind::ignored, from.value(), kind);
}

void Raft::trace(TraceKind kind, std::uint64_t a, std::uint64_t b, std::uint64_t c) {
  if (settings_.trace) {
    out_->trace.push_back({static_cast<std::uint16_t>(kind), a, b, c});
  }
}

Peer* Raft::find(model::NodeId id) {
  for (Peer& peer : peers_) {
    if (peer.id == id) {
      return &peer;
    }
  }
  return nullptr;
}

const Peer* Raft::find(model::NodeId id) const {
  for (const Peer& peer : peers_) {
    if (peer.id == id) {
      return &peer;
    }
  }
  return nullptr;
}

void Raft::on(const Started&) {
  restart_election_period();
  if (is_sole_voter()) {
    if (now_ < parts_.promise.until) {
      postpone_election(parts_.promise.until);
    } else {
      start_election(nullptr);
    }
  }
}

void Raft::on(const TimerFired& event) {
  if (event.id == kElectionTimer) {
    on_election_timer();
  } else if (event.id == kHeartbeatTimer) {
    on_heartbeat_timer(event.may_pause_heartbeats);
  } else if (event.id == kDeadlineTimer) {
    on_deadline_timer();
  } else if (event.id == kTrailingTimer) {
    parts_.trailing.fired();
    if (is_leader()) {
      send_to_all();
    }
  }
}

base::Instant Raft::quorum_heard() const {
  const std::uint64_t heard = quorum_value([this](const Peer& peer) {
    return static_cast<std::uint64_t>((peer.id == self_ ? now_ : peer.heard).as_nanoseconds());
  });
  return base::Instant::from_nanoseconds(static_cast<std::int64_t>(heard));
}

void Raft::on_heartbeat_timer(bool may_pause) {
  if (!is_leader()) {
    return;
  }
  // Check-quorum (thesis 6.2): a leader that hears no quorum for an election timeout steps down, so
  // that its clients try other nodes.
  if (now_ - quorum_heard() > settings_.election_timeout_max &&
      !planted(base::PlantedBug::raft_no_check_quorum)) {
    become_follower(hard_.term, {});
    return;
  }
  if (may_pause && reads_.pending_count() == 0 && !parts_.transfer.is_under_way()) {
    send_paused_heartbeats();
  } else {
    send_heartbeats();
  }
  repeat_transfer();
  send_to_all();
  reads_.advance();
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
}

void Raft::on_deadline_timer() {
  parts_.deadlines.fired();
  reads_.expire(now_);
  parts_.transfer.expire(now_, leader_, *out_);
  reads_.arm_deadlines();
  arm_deadline(parts_.transfer.deadline());
}

// False if the message is dropped because of its term (Figure 2, "Rules for all servers").
bool Raft::settle_term(const Message& message) {
  const auto kind = static_cast<MessageKind>(message.kind);
  if (message.term < hard_.term) {
    // A read request is for the current leader, whatever the sender's term. A pre-vote reply may
    // come from a voter with an older term, because answering does not change its term.
    if (kind == MessageKind::read_request || kind == MessageKind::pre_vote_ack) {
      return true;
    }
    answer_old_term(message);
    return false;
  }
  if (kind == MessageKind::pre_vote) {
    return true;  // a pre-vote changes no term (thesis 9.6)
  }
  if (kind == MessageKind::vote && competes_with(message)) {
    trace(TraceKind::vote_refused, message.from.value(), message.term.value(), 1);
    return false;  // neither grant the vote nor adopt the term (section 6, last paragraph)
  }
  const bool from_leader = kind == MessageKind::append || kind == MessageKind::heartbeat;
  if (message.term > hard_.term) {
    become_follower(message.term, from_leader ? message.from : model::NodeId{});
  } else if (from_leader && leader_ != message.from) {
    if (is_leader() || (!leader_.is_none() && leader_ != message.from)) {
      refuse(message.from, message.kind);
      return false;  // two leaders in one term: a faulty peer
    }
    become_follower(message.term, message.from);
  }
  return true;
}

void Raft::answer_old_term(const Message& message) {
  switch (static_cast<MessageKind>(message.kind)) {
    case MessageKind::pre_vote:
      if (planted(base::PlantedBug::raft_prevote_silent)) {
        return;
      }
      {
        Message& answer = compose(message.from, MessageKind::pre_vote_ack);
        answer.reject = true;
        answer.context = message.context;
      }
      return;
    case MessageKind::vote:
      compose(message.from, MessageKind::vote_ack).reject = true;
      return;
    case MessageKind::append:
    case MessageKind::heartbeat: {
      Message& answer = compose(message.from, MessageKind::append_ack);
      answer.reject = true;
      answer.index = message.index;
      return;
    }
    case MessageKind::pre_vote_ack:
    case MessageKind::vote_ack:
    case MessageKind::append_ack:
    case MessageKind::heartbeat_ack:
    case MessageKind::timeout_now:
    case MessageKind::read_request:
    case MessageKind::read_ack:
      return;
  }
}

void Raft::on(const Received& event) {
  OSTRAKA_ASSERT(event.message != nullptr, "an event without its message");
  const Message& message = *event.message;
  if (log_lost_) {
    return;
  }
  if (message.to != self_ || message.from == self_ || message.from.is_none() ||
      !is_well_formed(message)) {
    refuse(message.from, message.kind);
    return;
  }
  if (!settle_term(message)) {
    return;
  }
  switch (static_cast<MessageKind>(message.kind)) {
    case MessageKind::pre_vote:
      return on_pre_vote(message);
    case MessageKind::pre_vote_ack:
      return on_pre_vote_ack(message);
    case MessageKind::vote:
      return on_vote(message);
    case MessageKind::vote_ack:
      return on_vote_ack(message);
    case MessageKind::append:
      return on_append(message);
    case MessageKind::append_ack:
      return on_append_ack(message);
    case MessageKind::heartbeat:
      return on_heartbeat(message);
    case MessageKind::heartbeat_ack:
      return on_heartbeat_ack(message);
    case MessageKind::timeout_now:
      return on_timeout_now(message);
    case MessageKind::read_request:
      return on_read_request(message);
    case MessageKind::read_ack:
      return on_read_ack(message);
  }
}

void Raft::on(const Durable& event) {
  Durability& d = durability_;
  d.writes.complete(event);
  d.log.complete(d.writes.done());
  if (role_ == Role::candidate && is_durable(d.hard_state)) {
    if (Peer* self = find(self_); self != nullptr && self->ballot == Ballot::open) {
      self->ballot = Ballot::granted;
      count_ballots();
    }
  }
  if (is_leader()) {
    if (Peer* self = find(self_); self != nullptr) {
      self->match = d.log.index();
    }
    advance_commit();
  } else if (d.ack_owed && !leader_.is_none()) {
    acknowledge();
  }
}

// Only committed entries are applied, so a state that came from elsewhere proves their commitment.
void Raft::on(const Applied& event) {
  applied_ = std::max(applied_, event.index);
  const model::LogIndex proven = std::min(event.index, log_.last());
  for (model::LogIndex i = commit_.next(); is_leader() && i <= proven; i = i.next()) {
    parts_.leading.uncommitted_bytes -= log_.bytes_at(i) + kEntryOverheadBytes;
  }
  commit_to(proven);
}

void Raft::on(const LogCompacted& event) { log_.compact(std::min(event.index, log_.last())); }

void Raft::on(const PeerUnreachable& event) {
  if (is_leader()) {
    Peer* peer = find(event.peer);
    if (peer == nullptr || peer->id == self_) {
      return;
    }
    end_pause(*peer);
    if (peer->flow == Flow::replicate) {
      peer->begin_probe(std::max(peer->match, peer->received).next(), now_);
    }
    return;
  }
  if (event.peer != leader_ || leader_.is_none()) {
    return;
  }
  if (planted(base::PlantedBug::raft_vote_within_promise_on_reset)) {
    parts_.promise = {};
  }
  // Allows an early campaign, staggered against the other followers, but never before the lease
  // promise expires.
  parts_.election.leader_unreachable = true;
  parts_.election.short_rounds = kShortRoundsMax;
  const base::Instant deadline = std::max(now_, parts_.promise.until) +
                                 random_early_campaign(settings_, prng_) + campaign_delay();
  if (deadline < parts_.election.deadline) {
    postpone_election(deadline);
  }
}

void Raft::on(const StepDown&) {
  if (is_leader() || role_ == Role::candidate || role_ == Role::pre_candidate) {
    become_follower(hard_.term, {});
  }
}

const model::Configuration& Raft::configuration() const {
  return *log_.configuration().configuration;
}

model::Term Raft::term_at(model::LogIndex index) const { return log_.term_at(index); }

ProtocolStatus Raft::status() const {
  ProtocolStatus status;
  status.role = role_;
  status.term = hard_.term;
  status.leader = leader_;
  status.first_index = log_.first();
  status.last_index = log_.last();
  status.durable_index = durability_.log.index();
  status.commit = commit_;
  status.resent_bytes = resent_bytes_;
  if (!is_leader()) {
    return status;
  }
  status.lease_until = parts_.leading.lease_until;
  status.peers.reserve(peers_.size());
  for (const Peer& peer : peers_) {
    status.peers.push_back(
        {.id = peer.id,
         .match = peer.match,
         .recently_active = peer.id == self_ || now_ - peer.heard <= settings_.election_timeout_max,
         .needs_snapshot = peer.flow == Flow::snapshot,
         .learner = !peer.incoming && !peer.outgoing,
         .disk_full = peer.id == self_ ? disk_.full : peer.disk_full,
         .unfit = peer.id == self_ ? disk_.unfit : peer.unfit});
  }
  return status;
}

}  // namespace ostraka::protocol::raft
