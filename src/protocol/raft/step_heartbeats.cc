// Heartbeats: failure detection, lease promises, and pauses (docs/design/0057-scale-out.md).
//
// A pause postpones the timeouts of both sides and nothing else. It extends no promise, so the
// lease ends as usual and safety does not depend on it.
#include "base/planted_bug.h"
#include "protocol/raft/raft.h"

#include <algorithm>

namespace ostraka::protocol::raft {

// A heartbeat names only entries acknowledged as durable in the leader's term, and they are never
// truncated in that term. During a snapshot installation the log is about to be replaced.
bool Raft::has_lost(model::LogIndex acknowledged) const {
  return acknowledged > log_.last() && !installing_;
}

// Stable storage has lost writes, so this node's votes and acknowledgements cannot be trusted.
void Raft::lose_log(const Message& message) {
  log_lost_ = true;
  durability_.ack_owed = false;
  out_->log_lost = LogLost{message.from, message.hint_index, log_.last()};
  trace(TraceKind::log_lost, message.hint_index.value(), log_.last().value());
  become_follower(hard_.term, {});
}

void Raft::on_heartbeat(const Message& message) {
  if (has_lost(message.hint_index)) {
    lose_log(message);
    return;
  }
  if ((message.flags & kFlagCommitOnly) != 0) {
    note_leader_heard(std::max(now_, parts_.election.heard_leader));
    commit_to(std::min(message.commit, matched_));
    return;
  }
  const bool pauses = (message.flags & kFlagPause) != 0;
  note_leader_heard(pauses ? now_ + kHeartbeatPause : now_);
  Message& answer = compose(message.from, MessageKind::heartbeat_ack);
  answer.context = message.context;
  answer.stamp = message.stamp;
  answer.index = std::min(matched_, durability_.log.index());
  answer.hint_index = matched_;
  if ((message.flags & kFlagPromise) != 0) {
    // The promise runs from receipt on this node's clock; the leader counts from the send time.
    parts_.promise.extend(now_ + settings_.lease, message.term, message.context);
    answer.flags = kFlagPromise;
  }
  answer.flags |= pauses ? kFlagPause : 0;
  answer.flags |= disk_.full ? kFlagDiskFull : 0;
  answer.flags |= disk_.unfit ? kFlagUnfit : 0;
  // The leader sends a commit index only for entries that it knows this node has.
  commit_to(std::min(message.commit, matched_));
}

void Raft::note_leader_heard(base::Instant until) {
  parts_.election.heard_leader = until;
  parts_.election.leader_unreachable = false;
  postpone_election(until + parts_.election.timeout);
}

void Raft::note_heard(Peer& peer) {
  if (!planted(base::PlantedBug::raft_quorum_not_heard)) {
    peer.heard = std::max(now_, peer.pause_until);
  }
}

void Raft::end_pause(Peer& peer) {
  peer.pause_until = {};
  peer.heard = std::min(peer.heard, now_);
}

void Raft::on_heartbeat_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (!is_leader() || peer == nullptr || message.context > parts_.leading.round ||
      message.stamp > now_ || parts_.leading.removed.is_stale(peer->id, message.context)) {
    return;
  }
  // A later heartbeat without the flag has restored the follower's usual timeouts.
  if ((message.flags & kFlagPause) != 0 && message.context > parts_.leading.pause_floor) {
    peer->pause_until = std::max(peer->pause_until, message.stamp + kHeartbeatPause);
  }
  note_heard(*peer);
  peer->disk_full = (message.flags & kFlagDiskFull) != 0;
  peer->unfit = (message.flags & kFlagUnfit) != 0;
  // The peer restarted within the term and lost its non-durable entries, so probe it again.
  const bool forgot = message.hint_index.is_none() && !peer->received.is_none() &&
                      message.context >= peer->round && peer->flow == Flow::replicate;
  peer->round = std::max(peer->round, message.context);
  if ((message.flags & kFlagPromise) != 0 && message.context > parts_.leading.lease_floor) {
    const base::Instant from =
        planted(base::PlantedBug::raft_lease_from_receipt) ? now_ : message.stamp;
    peer->lease_stamp = std::max(peer->lease_stamp, from);
    if (planted(base::PlantedBug::raft_lease_covers_pause)) {
      peer->lease_stamp = std::max(peer->lease_stamp, peer->pause_until);
    }
    update_lease();
  }
  if (forgot) {
    peer->received = peer->match;
    peer->begin_probe(peer->match.next(), now_);
  }
  note_match(*peer, message.index, message.hint_index);
  if (peer = find(message.from); peer != nullptr && is_leader()) {
    if (peer->is_overdue(message.context, now_)) {
      ask(*peer);
    }
    send_entries(*peer);
    advance_transfer();
  }
  reads_.advance();
}

Message& Raft::compose_heartbeat(Peer& peer) {
  Message& message = compose(peer.id, MessageKind::heartbeat);
  message.context = parts_.leading.round;
  message.commit = std::min(commit_, peer.match);
  message.hint_index = peer.match;
  message.stamp = now_;
  peer.commit_sent = std::max(peer.commit_sent, message.commit);
  return message;
}

void Raft::send_heartbeats() {
  parts_.leading.pause_floor = ++parts_.leading.round;
  const bool given_up = parts_.transfer.is_timeout_now_sent();
  const bool keeps = planted(base::PlantedBug::raft_lease_kept_in_transfer);
  for (Peer& peer : peers_) {
    if (peer.id != self_) {
      end_pause(peer);
      compose_heartbeat(peer).flags = given_up && !keeps ? 0 : kFlagPromise;
    }
  }
}

// Only a heartbeat's reply leads to the resending of lost entries, and reports a full disk.
bool Raft::needs_heartbeat(const Peer& peer) const {
  const bool is_stalled =
      peer.match < peer.next.prev() && now_ - peer.moved_at >= settings_.heartbeat_interval;
  return now_ >= peer.pause_until || peer.flow != Flow::replicate || is_stalled;
}

void Raft::send_paused_heartbeats() {
  ++parts_.leading.round;
  for (Peer& peer : peers_) {
    if (peer.id == self_) {
      continue;
    }
    // While entries flow, the next append carries the commit index.
    const bool has_entries = now_ - peer.sent_at < settings_.heartbeat_interval / 2;
    if (needs_heartbeat(peer)) {
      compose_heartbeat(peer).flags = kFlagPromise | kFlagPause;
    } else if (peer.commit_sent < std::min(commit_, peer.match) && !has_entries) {
      compose_heartbeat(peer).flags = kFlagCommitOnly;
    }
  }
}

}  // namespace ostraka::protocol::raft
