// Sends entries to the backups, along the chain or directly. Pipelining, queries and resends follow
// protocol/core/flow/progress.h.
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>

namespace ostraka::protocol::primary_backup {
namespace {

// In election timeouts: how long the head sends directly to each link after a link missed entries.
// A broken connection between two links then causes an occasional pause, not a pause per write.
constexpr std::int64_t kDirectTimeouts = 12;

}  // namespace

// Records a peer's progress: `match` is durable, `received` is at least in memory.
void PrimaryBackup::note_match(Peer& peer, model::LogIndex match, model::LogIndex received) {
  Progress& log = peer.log;
  received = std::max(match, received);
  if (received.is_none()) {
    return;
  }
  // Counting an index beyond the log would commit entries that do not exist yet.
  if (received > log_.last()) {
    out_->message_refused = true;
    return;
  }
  if (match > log.match) {
    peer.stored_at = now_;
  }
  log.on_acknowledged(match, received, now_, settings_);
  if (log.flow == Flow::snapshot && log.received >= log_.base()) {
    log.begin_replicate(now_, settings_);
  }
  log.next = std::max(log.next, log.received.next());
}

// Sends an empty message after everything already sent; its reply shows what did not arrive.
void PrimaryBackup::send_probe(Peer& peer) {
  Progress& log = peer.log;
  if (peer.is_in_sync && log.flow == Flow::replicate) {
    leading_.direct_until = now_ + settings_.election_timeout_max * kDirectTimeouts;
  }
  log.on_asked(leading_.round, now_, settings_);
  if (log.probe_last < log_.base()) {
    want_snapshot(peer);
  } else {
    compose_append(peer.id, log.next).after_entries = true;
  }
}

void PrimaryBackup::backtrack(Peer& peer, const Message& message) {
  Progress& log = peer.log;
  if (log.is_stale_rejection(message.index) || log.flow == Flow::snapshot ||
      message.index.is_none()) {
    return;
  }
  const model::LogIndex hint = std::min(message.hint_index, message.index.prev());
  log.begin_probe(log_.last_at_most(hint, message.hint_term).next(), now_);
}

void PrimaryBackup::want_snapshot(Peer& peer) {
  Progress& log = peer.log;
  if (now_ - peer.heard > settings_.election_timeout_max) {
    log.begin_probe(log.next, now_);
    // The peer is unreachable; the reply to a later heartbeat triggers a retry.
    log.pause_probe(leading_.round);
    return;
  }
  log.begin_snapshot();
  out_->send_snapshot.push_back({peer.id, log_.base().prev()});
}

void PrimaryBackup::on(const SnapshotSent& event) {
  Peer* peer = find(event.to);
  if (peer == nullptr || peer->log.flow != Flow::snapshot) {
    return;
  }
  Progress& log = peer->log;
  if (event.ok) {
    log.begin_probe(std::min(event.index, log_.last()).next(), now_);
    send_directly(*peer);
  } else {
    log.begin_probe(log.match.next(), now_);
    log.pause_probe(leading_.round);  // retry after the next heartbeat
  }
}

void PrimaryBackup::send_entries() {
  const bool is_whole = is_chain_intact();
  if (is_whole) {
    send_along_chain();
  }
  for (Peer& peer : leading_.peers) {
    if (!is_whole || !peer.is_in_sync) {
      send_directly(peer);
    }
  }
}

// True if the chain includes every peer that commits wait for, every link knows its position, and
// all links have been sent the same entries.
bool PrimaryBackup::is_chain_intact() const {
  if (known_->tail().is_none() || asked_ != nullptr || transfer_.is_under_way() ||
      now_ < leading_.direct_until) {
    return false;
  }
  const Peer* tail = find(known_->tail());
  return tail != nullptr && tail->log.next > log_.base() &&
         std::ranges::all_of(leading_.peers, [&](const Peer& peer) {
           return peer.is_in_sync
                      ? peer.log.flow == Flow::replicate && peer.serial == known_->serial &&
                            peer.log.next == tail->log.next
                      : !peer.joining_since;
         });
}

// Sends only locally durable entries, because the tail will commit them.
void PrimaryBackup::send_along_chain() {
  const Progress& first = find(known_->backups.front())->log;
  const auto is_full = [this](const Peer& peer) {
    return peer.is_in_sync && peer.log.in_flight.is_full(settings_);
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
    leading_.sent_to_tail = std::max(leading_.sent_to_tail, batch.last);
    for (Peer& peer : leading_.peers) {
      if (peer.is_in_sync) {
        note_sent(peer.log, message, batch);
      }
    }
  }
}

// A peer that no acknowledgement waits for gets entries in larger batches.
bool PrimaryBackup::may_wait(const Peer& peer) {
  const bool is_awaited = (peer.is_in_sync || peer.joining_since) &&
                          (!commits_early() || !leading_.commit_barriers.empty());
  // A higher value takes less from a primary that shares disks or CPUs with its backups, but a
  // failover loses more writes.
  constexpr int kIntervalsAhead = 3;
  const base::Instant due =
      peer.log.sent_at + settings_.trailing_interval * (acks_before_commit() ? kIntervalsAhead : 1);
  if (is_awaited || now_ >= due || transfer_.is_under_way()) {
    return false;
  }
  leading_.trailing.arm(due, *out_);
  return true;
}

// Sends what the peer's window has room for.
void PrimaryBackup::send_directly(Peer& peer) {
  Progress& log = peer.log;
  while (log.flow != Flow::snapshot) {
    const bool waits =
        log.flow == Flow::probe
            ? log.probe_sent
            : log.next > log_.last() || log.in_flight.is_full(settings_) || may_wait(peer);
    if (waits) {
      return;
    }
    // Without the preceding entry the peer cannot check that its log matches.
    if (log.next <= log_.base()) {
      want_snapshot(peer);
      return;
    }
    Message& message = compose_append(peer.id, log.next);
    note_sent(log, message, log_.copy_to(message, log.next, settings_.max_message_bytes));
  }
}

Message& PrimaryBackup::compose_append(model::NodeId to, model::LogIndex next) {
  Message& message = compose(to, MessageKind::append);
  message.index = next.prev();
  message.log_term = log_.term_at(next.prev());
  message.commit = stable_;
  message.flags = epoch_flags();
  return message;
}

void PrimaryBackup::note_sent(Progress& log, const Message& message, const Log::Batch& batch) {
  facts_.resent_bytes += log.resent_bytes(message);
  if (log.flow == Flow::probe) {
    log.pause_probe(leading_.round);
  }
  log.on_sent(batch.last, batch.bytes, now_, settings_);
}

}  // namespace ostraka::protocol::primary_backup
