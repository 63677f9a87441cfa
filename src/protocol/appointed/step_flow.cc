// How entries get to the others: along the chain, or to each by itself. What is sent ahead, asked
// about and sent again is as under Raft (protocol/raft/README.md, "Slow is not lost").
#include "protocol/appointed/appointed.h"

#include <algorithm>

namespace ostraka::protocol::appointed {
namespace {

// In election time-outs: so long the head sends to each link by itself after one missed something.
// A broken connection between two links then costs a pause now and then, not one for each write.
constexpr std::int64_t kDirectTimeouts = 12;

}  // namespace

// What a peer tells of its log: `match` durable, `received` in memory at least.
void Appointed::note_match(Peer& peer, model::LogIndex match, model::LogIndex received) {
  Progress& log = peer.log;
  received = std::max(match, received);
  if (received.is_none()) {
    return;
  }
  // Counted, it would commit entries that are yet to come.
  if (received > log_.last()) {
    out_->message_refused = true;
    return;
  }
  if (match > log.match || received > log.received) {
    log.moved_at = now_;
    log.patience = first_patience(settings_);
  }
  if (match > log.match) {
    log.match = match;
    peer.stored_at = now_;
  }
  log.received = std::max(log.received, received);
  log.in_flight.acknowledge(log.match);
  if (log.flow == Flow::snapshot && log.received >= log_.base()) {
    begin_replicate(log);
  }
  log.next = std::max(log.next, log.received.next());
}

void Appointed::begin_probe(Progress& log, model::LogIndex next) const {
  log.flow = Flow::probe;
  log.probe_sent = false;
  log.patience = {};
  log.next = std::max(next, log.match.next());
  log.in_flight.clear();
  log.moved_at = now_;
}

void Appointed::begin_replicate(Progress& log) const {
  log.flow = Flow::replicate;
  log.probe_sent = false;
  log.next = log.received.next();
  log.moved_at = now_;
  log.patience = first_patience(settings_);
}

// Something is neither acknowledged nor rejected, and the peer answered a heartbeat that left
// later.
bool Appointed::is_overdue(const Progress& log, std::uint64_t answered_round) const {
  const bool waits = log.flow == Flow::probe
                         ? log.probe_sent
                         : log.flow == Flow::replicate && log.received < log.next.prev();
  return waits && answered_round > log.asked_round && now_ - log.moved_at > log.patience;
}

// A message without entries, behind all that was sent: its answer says what did not arrive.
void Appointed::ask_what_it_has(Peer& peer) {
  Progress& log = peer.log;
  if (peer.counts && log.flow == Flow::replicate) {
    leading_.direct_until = now_ + settings_.election_timeout_max * kDirectTimeouts;
  }
  log.asked_round = leading_.round;
  log.moved_at = now_;
  log.patience = next_patience(log.patience, settings_);
  log.probe_last = log.next.prev();
  if (log.probe_last < log_.base()) {
    want_snapshot(peer);
  } else {
    compose_append(peer.id, log.next).behind_entries = true;
  }
}

void Appointed::backtrack(Peer& peer, const Message& message) {
  Progress& log = peer.log;
  // A rejection that was overtaken tells of a log that has been mended since.
  const bool stale =
      log.flow == Flow::probe ? message.index != log.next.prev() : message.index <= log.received;
  if (stale || log.flow == Flow::snapshot || message.index.is_none()) {
    return;
  }
  const model::LogIndex hint = std::min(message.hint_index, message.index.prev());
  begin_probe(log, log_.last_at_most(hint, message.hint_term).next());
}

void Appointed::want_snapshot(Peer& peer) {
  Progress& log = peer.log;
  if (now_ - peer.heard > settings_.election_timeout_max) {
    begin_probe(log, log.next);
    log.probe_sent = true;  // not there: the answer to a later heartbeat brings us back here
    log.asked_round = leading_.round;
    return;
  }
  log.flow = Flow::snapshot;
  log.in_flight.clear();
  out_->send_snapshot.push_back({peer.id, log_.base().prev()});
}

void Appointed::on(const SnapshotSent& event) {
  Peer* peer = find(event.to);
  if (peer == nullptr || peer->log.flow != Flow::snapshot) {
    return;
  }
  Progress& log = peer->log;
  if (event.ok) {
    begin_probe(log, std::min(event.index, log_.last()).next());
    send_directly(*peer);
  } else {
    begin_probe(log, log.match.next());
    log.probe_sent = true;  // not at once again: after the next heartbeat
    log.asked_round = leading_.round;
  }
}

void Appointed::send_entries() {
  const bool is_whole = is_chain_whole();
  if (is_whole) {
    send_along_chain();
  }
  for (Peer& peer : leading_.peers) {
    if (!is_whole || !peer.counts) {
      send_directly(peer);
    }
  }
}

// The chain holds all that commits wait for, every link knows its place, and all have been sent the
// same.
bool Appointed::is_chain_whole() const {
  if (known_->tail().is_none() || asked_ != nullptr || transfer_.is_under_way() ||
      now_ < leading_.direct_until) {
    return false;
  }
  const Peer* tail = find(known_->tail());
  return tail != nullptr && tail->log.next > log_.base() &&
         std::ranges::all_of(leading_.peers, [&](const Peer& peer) {
           return peer.counts ? peer.log.flow == Flow::replicate && peer.serial == known_->serial &&
                                    peer.log.next == tail->log.next
                              : !peer.joining_since;
         });
}

// Only what is durable here: the tail will commit it.
void Appointed::send_along_chain() {
  const Progress& first = find(known_->backups.front())->log;
  const auto is_full = [this](const Peer& peer) {
    return peer.counts && peer.log.in_flight.is_full(settings_);
  };
  while (first.next <= durable() && std::ranges::none_of(leading_.peers, is_full)) {
    Message& message = compose_append(known_->backups.front(), first.next);
    message.flags |= kFlagChain;
    message.context = known_->serial;
    Log::Batch batch = log_.copy_to(message, first.next, settings_.max_message_bytes);
    for (; batch.last > durable(); batch.last = batch.last.prev()) {
      batch.bytes -= message.entries.back().payload_bytes;
      message.entries.pop_back();
    }
    leading_.released = std::max(leading_.released, batch.last);
    for (Peer& peer : leading_.peers) {
      if (peer.counts) {
        note_sent(peer.log, message, batch);
      }
    }
  }
}

// Who holds up no answer gets entries in larger pieces.
bool Appointed::may_wait(const Peer& peer) {
  const bool is_awaited = (peer.counts || peer.joining_since) &&
                          (!answers_ahead() || !is_settled() || !leading_.guarded.empty());
  // More: backups take less from a primary that shares their disk or cores, and a takeover loses
  // more.
  constexpr int kIntervalsAhead = 3;
  const base::Instant due =
      peer.log.sent_at + settings_.trailing_interval * (answers_ahead() ? kIntervalsAhead : 1);
  if (is_awaited || now_ >= due || transfer_.is_under_way()) {
    return false;
  }
  leading_.trailing.arm(due, *out_);
  return true;
}

// Sends what the peer's window has room for.
void Appointed::send_directly(Peer& peer) {
  Progress& log = peer.log;
  while (log.flow != Flow::snapshot) {
    const bool waits =
        log.flow == Flow::probe
            ? log.probe_sent
            : log.next > log_.last() || log.in_flight.is_full(settings_) || may_wait(peer);
    if (waits) {
      return;
    }
    // Without the entry before it the peer could not see that its log leads up to this one.
    if (log.next <= log_.base()) {
      want_snapshot(peer);
      return;
    }
    Message& message = compose_append(peer.id, log.next);
    note_sent(log, message, log_.copy_to(message, log.next, settings_.max_message_bytes));
  }
}

Message& Appointed::compose_append(model::NodeId to, model::LogIndex next) {
  Message& message = compose(to, MessageKind::append);
  message.index = next.prev();
  message.log_term = log_.term_at(next.prev());
  message.commit = stable_;
  message.flags = epoch_flags();
  return message;
}

void Appointed::note_sent(Progress& log, const Message& message, const Log::Batch& batch) {
  for (const EntryMeta& entry : message.entries) {
    facts_.resent_bytes += entry.index <= log.sent ? entry.payload_bytes : 0;
  }
  log.sent = std::max(log.sent, batch.last);
  if (log.flow == Flow::probe) {
    log.probe_sent = true;
    log.asked_round = leading_.round;
    log.probe_last = batch.last;
    return;
  }
  if (log.in_flight.empty()) {
    log.moved_at = now_;
    log.patience = first_patience(settings_);
  }
  log.next = batch.last.next();
  log.in_flight.add(batch.last, batch.bytes);
  log.sent_at = now_;
}

}  // namespace ostraka::protocol::appointed
