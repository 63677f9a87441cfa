// The leader's flow control for one follower: pipelining, queries and resends. The rules are in
// protocol/core/flow/progress.h.
#include "protocol/core/flow/trailing.h"
#include "protocol/zab/zab.h"

#include <algorithm>

namespace ostraka::protocol::zab {

// Records a follower's progress: `match` is durable, `received` is at least in memory.
void Zab::note_match(Peer& peer, model::LogIndex match, model::LogIndex received) {
  received = std::max(match, received);
  if (received.is_none()) {
    advance_commit();
    return;
  }
  if (received > log_.last()) {
    refuse(peer.id, static_cast<std::uint8_t>(MessageKind::ack));
    return;
  }
  peer.on_acknowledged(match, received, now_, settings_);
  if (peer.flow == Flow::snapshot && peer.received >= log_.base()) {
    begin_probe(peer, peer.received.next());
  }
  peer.next = std::max(peer.next, peer.received.next());
  advance_commit();  // may change the configuration, which invalidates `peer`
}

void Zab::end_session(Peer& peer) {
  peer.joined = false;
  peer.answered = false;
  peer.introduced = false;
  peer.received = peer.match;
  begin_probe(peer, peer.match.next());
  peer.flow = Flow::absent;
}

void Zab::begin_probe(Peer& peer, model::LogIndex next) {
  peer.begin_probe(next, now_);
  peer.offered = false;
}

void Zab::begin_replicate(Peer& peer) {
  peer.begin_replicate(now_, settings_);
  // If a lost probe carried NEWLEADER, it must be sent again.
  peer.offered = peer.offered && peer.received >= parts_.leading.initial_end;
}

// True if a message is neither acknowledged nor rejected although the peer has answered a later
// ping.
bool Zab::is_overdue(const Peer& peer, std::uint64_t answered_round) const {
  const bool waits = peer.awaits_answer() || (peer.flow == Flow::replicate && !peer.introduced);
  return waits && peer.has_timed_out(answered_round, now_);
}

// Distinguishes slow from lost. An empty message follows everything sent on the same stream: its
// acknowledgement means that all arrived, and its rejection shows what did not.
void Zab::ask(Peer& peer) {
  peer.on_asked(parts_.leading.round, now_, settings_);
  if (peer.probe_last < log_.base()) {
    want_snapshot(peer);
    return;
  }
  Message& message = compose(peer.id, kind_for(peer, peer.probe_last));
  message.index = peer.probe_last;
  message.log_term = log_.term_at(peer.probe_last);
  message.commit = commit_;
  message.after_entries = true;
}

void Zab::backtrack(Peer& peer, const Message& message) {
  if (peer.is_stale_rejection(message.index) || peer.flow == Flow::snapshot ||
      peer.flow == Flow::absent) {
    return;
  }
  const model::LogIndex hint = std::min(message.hint_index, message.index.prev());
  const model::LogIndex common = log_.last_at_most(hint, message.hint_term);
  begin_probe(peer, std::max(common, peer.match).next());
  trace(TraceKind::backtracked, peer.id.value(), peer.next.value());
  send_entries(peer);
}

void Zab::send_to_all() {
  for (Peer& peer : peers_) {
    send_entries(peer);
  }
}

// Entries are not delayed during a leadership transfer, or for a peer that is still synchronising.
bool Zab::can_delay(const Peer& peer) const {
  return peer.introduced && !parts_.transfer.is_under_way() &&
         is_trailing(peer, peers_, self_, quorum::majority(configuration().voters.size()));
}

bool Zab::can_commit_without(model::NodeId peer) const {
  const Peer* const found = find(peer);
  return is_leader() && found != nullptr && found->flow == Flow::replicate && can_delay(*found);
}

bool Zab::may_wait(const Peer& peer) {
  const base::Instant due = peer.sent_at + settings_.trailing_interval;
  if (now_ >= due || !can_delay(peer)) {
    return false;
  }
  parts_.trailing.arm(due, *out_);
  return true;
}

// Sends what fits into the peer's window. After NEWLEADER, waits for its acknowledgement.
void Zab::send_entries(Peer& peer) {
  if (peer.id == self_ || phase_ < Phase::synchronisation) {
    return;
  }
  while (peer.flow == Flow::probe || peer.flow == Flow::replicate) {
    if (peer.flow == Flow::probe) {
      if (!peer.probe_sent) {
        peer.pause_probe(parts_.leading.round);
        send_history(peer);
      }
      return;
    }
    if ((peer.offered && !peer.introduced) || peer.next > log_.last() ||
        peer.in_flight.is_full(settings_) || may_wait(peer)) {
      return;
    }
    send_history(peer);
  }
}

// The message kind for a batch that ends at `end`.
MessageKind Zab::kind_for(Peer& peer, model::LogIndex end) {
  if (peer.introduced) {
    return MessageKind::propose;
  }
  if (end < parts_.leading.initial_end) {
    return MessageKind::synchronise;
  }
  peer.offered = true;
  return MessageKind::new_leader;
}

void Zab::send_history(Peer& peer) {
  const model::LogIndex previous = peer.next.prev();
  if (previous < log_.base()) {
    want_snapshot(peer);
    return;
  }
  Message& message = compose(peer.id, MessageKind::propose);
  message.index = previous;
  message.log_term = log_.term_at(previous);
  message.commit = commit_;
  const Log::Batch batch = log_.copy_to(message, peer.next, settings_.max_message_bytes);
  resent_bytes_ += peer.resent_bytes(message);
  message.kind = static_cast<std::uint8_t>(kind_for(peer, batch.last));
  // An empty message must not overtake the entries sent before it.
  message.after_entries = message.entries.empty();
  peer.on_sent(batch.last, batch.bytes, now_, settings_);
}

}  // namespace ostraka::protocol::zab
