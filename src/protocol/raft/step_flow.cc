// The leader's flow control for one follower: pipelining, queries and resends (Raft paper 5.3;
// thesis 10.2.1). The rules are in protocol/core/flow/progress.h.
#include "base/planted_bug.h"
#include "protocol/core/flow/trailing.h"
#include "protocol/raft/raft.h"

#include <algorithm>

namespace ostraka::protocol::raft {

// Records a follower's progress: `match` is durable, `received` is at least in memory.
void Raft::note_match(Peer& peer, model::LogIndex match, model::LogIndex received) {
  received = std::max(match, received);
  if (received.is_none()) {
    return;
  }
  // Counting an index beyond the log would commit future entries before any other disk has them.
  if (received > log_.last()) {
    refuse(peer.id, static_cast<std::uint8_t>(MessageKind::append_ack));
    return;
  }
  peer.on_acknowledged(match, received, now_, settings_);
  // Ignore a late acknowledgement below the base: the entries after it are compacted, so the
  // snapshot in progress would be requested again.
  if (peer.flow == Flow::snapshot && peer.received >= log_.base()) {
    peer.begin_replicate(now_, settings_);
  }
  peer.next = std::max(peer.next, peer.received.next());
  advance_commit();  // may change the configuration, which invalidates `peer`
}

// Distinguishes slow from lost. Heartbeats overtake entries, so their replies say nothing about
// entries. An empty append follows everything sent on the same stream: its acknowledgement means
// that all arrived, and its rejection shows what did not. Nothing is resent before that reply.
void Raft::ask(Peer& peer) {
  if (planted(base::PlantedBug::raft_resend_window)) {
    peer.begin_probe(std::max(peer.match, peer.received).next(), now_);
    peer.flow = Flow::replicate;
    return;
  }
  peer.on_asked(parts_.leading.round, now_, settings_);
  // The entry is compacted, so there is no term to query with and nothing to resend from.
  if (peer.probe_last < log_.base()) {
    want_snapshot(peer);
    return;
  }
  Message& message = compose(peer.id, MessageKind::append);
  message.index = peer.probe_last;
  message.log_term = log_.term_at(peer.probe_last);
  message.commit = commit_;
  message.after_entries = true;
}

void Raft::backtrack(Peer& peer, const Message& message) {
  if (peer.is_stale_rejection(message.index) || peer.flow == Flow::snapshot) {
    return;
  }
  const model::LogIndex hint = std::min(message.hint_index, message.index.prev());
  const model::LogIndex common = log_.last_at_most(hint, message.hint_term);
  // Never back-track below `match`. A peer that asks for that has lost its log, which heartbeats
  // detect.
  peer.begin_probe(std::max(common, peer.match).next(), now_);
  trace(TraceKind::backtracked, peer.id.value(), peer.next.value());
  send_entries(peer);
}

void Raft::send_to_all() {
  for (Peer& peer : peers_) {
    send_entries(peer);
  }
}

// During a leadership transfer every peer gets the whole log without delay.
bool Raft::can_delay(const Peer& peer) const {
  return !parts_.transfer.is_under_way() &&
         is_trailing(peer, peers_, self_, quorum::majority(configuration().voters.size()));
}

bool Raft::can_commit_without(model::NodeId peer) const {
  const Peer* const found = find(peer);
  return is_leader() && found != nullptr && found->flow == Flow::replicate && can_delay(*found);
}

bool Raft::may_wait(const Peer& peer) {
  const base::Instant due = peer.sent_at + settings_.trailing_interval;
  if (now_ >= due || !can_delay(peer)) {
    return false;
  }
  parts_.trailing.arm(due, *out_);
  return true;
}

// Sends what the peer's window has room for.
void Raft::send_entries(Peer& peer) {
  if (peer.id == self_) {
    return;
  }
  while (peer.flow != Flow::snapshot) {
    if (peer.flow == Flow::probe) {
      if (!peer.probe_sent) {
        peer.pause_probe(parts_.leading.round);
        send_append(peer);
      }
      return;
    }
    if (peer.next > log_.last() || peer.in_flight.is_full(settings_) || may_wait(peer)) {
      return;
    }
    send_append(peer);
  }
}

void Raft::send_append(Peer& peer) {
  const model::LogIndex previous = peer.next.prev();
  // Without the preceding entry the peer cannot check that its log matches.
  if (previous < log_.base()) {
    want_snapshot(peer);
    return;
  }
  Message& message = compose(peer.id, MessageKind::append);
  message.index = previous;
  message.log_term = log_.term_at(previous);
  message.commit = commit_;
  const Log::Batch batch = log_.copy_to(message, peer.next, settings_.max_message_bytes);
  peer.commit_sent = std::max(peer.commit_sent, std::min(commit_, batch.last));
  resent_bytes_ += peer.resent_bytes(message);
  peer.on_sent(batch.last, batch.bytes, now_, settings_);
}

}  // namespace ostraka::protocol::raft
