// The leader's flow control for one peer: pipelining, queries and resends. The rules are in
// protocol/core/flow/progress.h.
#include "protocol/core/flow/trailing.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>

namespace ostraka::protocol::multi_paxos {
namespace {

// Ranges beyond a gap that a leader tracks per peer. It learns of the others when the gap closes.
constexpr std::size_t kRangesMax = 256;

}  // namespace

// Records a peer's progress: `match` is durable, `received` is at least in memory. The peer may
// know of more chosen slots than this leader has proposed yet.
void MultiPaxos::note_match(Peer& peer, model::LogIndex match, model::LogIndex received) {
  const model::LogIndex proposed = parts_.leading.proposed;
  match = std::min(match, proposed);
  received = std::min(std::max(match, received), proposed);
  if (match > peer.match || received > peer.received) {
    peer.restart_timeout(now_, settings_);
  }
  peer.match = std::max(peer.match, match);
  if (received > peer.received) {
    peer.received = received;
    peer.received_round = parts_.leading.round;
  }
  while (!peer.beyond.empty() && peer.beyond.front().first <= peer.match.next()) {
    peer.match = std::max(peer.match, peer.beyond.front().last);
    peer.beyond.erase(peer.beyond.begin());
  }
  peer.in_flight.acknowledge(peer.match);
  if (peer.flow == Flow::snapshot && peer.received >= log_.base()) {
    peer.begin_replicate(now_, settings_);
  }
  if (peer.flow == Flow::replicate) {
    peer.next = std::max(peer.next, peer.received.next());
  }
}

// Records slots that the peer accepted beyond a gap.
void MultiPaxos::note_range(Peer& peer, SlotRange range) {
  range.last = std::min(range.last, parts_.leading.proposed);
  if (range.first <= peer.match.next()) {
    note_match(peer, std::max(range.last, peer.match), {});
    return;
  }
  if (range.first > range.last) {
    return;
  }
  std::vector<SlotRange>& beyond = peer.beyond;
  auto at = std::lower_bound(
      beyond.begin(), beyond.end(), range.first,
      [](const SlotRange& known, model::LogIndex first) { return known.last.next() < first; });
  while (at != beyond.end() && at->first <= range.last.next()) {
    range.first = std::min(range.first, at->first);
    range.last = std::max(range.last, at->last);
    at = beyond.erase(at);
  }
  if (beyond.size() < kRangesMax) {
    beyond.insert(at, range);
  }
}

bool MultiPaxos::has_accepted(const Peer& peer, model::LogIndex slot) {
  return slot <= peer.match || std::ranges::any_of(peer.beyond, [slot](const SlotRange& range) {
           return range.first <= slot && slot <= range.last;
         });
}

// True if the peer has accepted the slot at the current ballot. A slot of an older ballot would
// have to be resent after the peer restarts.
bool MultiPaxos::can_skip_slot(const Peer& peer, model::LogIndex slot) const {
  return log_.term_at(slot) == hard_.term && has_accepted(peer, slot);
}

// The reply to a probe or query shows how much of the earlier traffic has arrived.
void MultiPaxos::take_answer(Peer& peer, const Message& message) {
  if (message.context == 0 || message.context != peer.probe_number) {
    return;
  }
  peer.probe_number = 0;
  const model::LogIndex received = std::min(message.hint_index, parts_.leading.proposed);
  if (peer.flow == Flow::snapshot ||
      (peer.flow == Flow::replicate && received >= peer.probe_last)) {
    return;
  }
  peer.received = received;
  peer.received_round = parts_.leading.round;
  peer.in_flight.clear();
  peer.begin_replicate(now_, settings_);
}

// Distinguishes slow from lost. An empty message follows everything sent on the same stream, and
// its reply shows what arrived. Nothing is resent before that reply.
void MultiPaxos::ask(Peer& peer) {
  peer.on_asked(parts_.leading.round, now_, settings_);
  peer.probe_number = ++parts_.probe_number;
  Message& message = compose(peer.id, MessageKind::accept);
  message.commit = commit_;
  message.context = peer.probe_number;
  message.after_entries = true;
}

void MultiPaxos::begin_probe(Peer& peer, model::LogIndex next) {
  peer.begin_probe(next, now_);
  peer.next = next;  // may be at or below `match`
  peer.probe_number = 0;
}

void MultiPaxos::send_to_all() {
  for (Peer& peer : peers_) {
    send_slots(peer);
  }
}

// During a leadership transfer every peer gets the whole log without delay.
bool MultiPaxos::can_delay(const Peer& peer) const {
  return !parts_.transfer.is_under_way() &&
         is_trailing(peer, peers_, self_, needed(false, Phase::two));
}

bool MultiPaxos::can_commit_without(model::NodeId peer) const {
  const Peer* const found = find(peer);
  return is_leader() && found != nullptr && found->flow == Flow::replicate && can_delay(*found);
}

bool MultiPaxos::may_wait(const Peer& peer) {
  const base::Instant due = peer.sent_at + settings_.trailing_interval;
  if (now_ >= due || !can_delay(peer)) {
    return false;
  }
  parts_.trailing.arm(due, *out_);
  return true;
}

// Sends what the peer's window has room for.
void MultiPaxos::send_slots(Peer& peer) {
  if (peer.id == self_) {
    return;
  }
  while (peer.flow != Flow::snapshot) {
    if (peer.flow == Flow::probe) {
      if (!peer.probe_sent) {
        peer.pause_probe(parts_.leading.round);
        send_accept(peer);
      }
      return;
    }
    while (peer.next <= parts_.leading.proposed && can_skip_slot(peer, peer.next)) {
      peer.next = peer.next.next();
    }
    if (peer.next > parts_.leading.proposed || peer.in_flight.is_full(settings_) ||
        peer.next > peer.received + kSlotsAheadMax / 2 || may_wait(peer)) {
      return;
    }
    send_accept(peer);
  }
}

void MultiPaxos::send_accept(Peer& peer) {
  if (peer.next <= log_.base()) {
    want_snapshot(peer);
    return;
  }
  Message& message = compose(peer.id, MessageKind::accept);
  message.index = peer.next.prev();
  message.commit = commit_;
  const std::uint32_t bytes = fill_accept(message, peer);
  if (peer.flow == Flow::probe) {
    peer.probe_number = ++parts_.probe_number;
    message.context = peer.probe_number;
    message.after_entries = true;
    return;
  }
  peer.on_sent(message.entries.back().index, bytes, now_, settings_);
}

// Adds as many slots as fit into one message, skipping those that the peer has accepted.
std::uint32_t MultiPaxos::fill_accept(Message& message, Peer& peer) {
  std::uint32_t bytes = 0;
  for (model::LogIndex at = peer.next;
       at <= parts_.leading.proposed && bytes < settings_.max_message_bytes &&
       message.entries.size() < kEntriesPerMessageMax;
       at = at.next()) {
    if (can_skip_slot(peer, at)) {
      continue;
    }
    const EntryMeta entry = log_.meta_at(at);
    if (!message.entries.empty() && entry.payload_bytes > settings_.max_message_bytes - bytes) {
      break;
    }
    attach(message, entry);
    bytes += entry.payload_bytes;
    resent_bytes_ += at <= peer.sent ? entry.payload_bytes : 0;
    peer.sent = std::max(peer.sent, at);
  }
  return bytes;
}

}  // namespace ostraka::protocol::multi_paxos
