// Snapshots (Raft paper section 7). The driver transfers them. The protocol pauses replication to
// the peer meanwhile, and decides whether to install a received snapshot. A failed transfer is
// retried after the next heartbeat.
#include "base/assert.h"
#include "protocol/core/admission.h"
#include "protocol/raft/raft.h"

#include <algorithm>

namespace ostraka::protocol::raft {

void Raft::want_snapshot(Peer& peer) {
  if (now_ - peer.heard > settings_.election_timeout_max) {
    // The peer is unreachable; the reply to a later heartbeat triggers a retry.
    peer.pause_probe(parts_.leading.round);
    return;
  }
  peer.begin_snapshot();
  out_->send_snapshot.push_back({peer.id, log_.base().prev()});
  trace(TraceKind::snapshot_wanted, peer.id.value(), log_.base().value());
}

void Raft::on(const SnapshotSent& event) {
  Peer* peer = find(event.to);
  if (!is_leader() || peer == nullptr || peer->flow != Flow::snapshot) {
    return;
  }
  if (event.ok) {
    peer->heard = now_;
    peer->begin_probe(std::min(event.index, log_.last()).next(), now_);
    send_entries(*peer);
  } else {
    peer->begin_probe(peer->match.next(), now_);
    peer->pause_probe(parts_.leading.round);  // retry after the next heartbeat
  }
}

void Raft::on(const SnapshotReceived& event) {
  const SnapshotMeta& meta = event.meta;
  if (installing_ || event.leader_term < hard_.term) {
    out_->discard_snapshot = true;
    return;
  }
  const bool other_leader =
      event.leader_term == hard_.term && !leader_.is_none() && leader_ != event.from;
  if (event.from == self_ || !is_well_formed(event) || other_leader) {
    refuse_snapshot();
    return;
  }
  if (event.leader_term > hard_.term || leader_.is_none()) {
    become_follower(event.leader_term, event.from);
  }
  parts_.election.heard_leader = now_;
  postpone_election(now_ + parts_.election.timeout);
  if (meta.index <= commit_) {
    out_->discard_snapshot = true;
    return;
  }
  if (log_.term_at(meta.index) == meta.term) {
    // "If existing log entry has same index and term ..., retain log entries following it": the log
    // already has everything that the snapshot covers.
    out_->discard_snapshot = true;
    commit_to(meta.index);
    return;
  }
  if (meta.index <= matched_) {
    // The same leader sent a different entry at that index, which might be committed during the
    // installation.
    refuse_snapshot();
    return;
  }
  installing_ = meta;
  out_->install_snapshot = meta;
  trace(TraceKind::snapshot_install, meta.index.value(), meta.term.value());
}

void Raft::refuse_snapshot() {
  out_->message_refused = true;
  out_->discard_snapshot = true;
}

void Raft::on(const SnapshotInstalled& event) {
  const SnapshotMeta& meta = event.meta;
  installing_.reset();
  OSTRAKA_ASSERT(meta.index > commit_, "a snapshot replaced what is committed here");
  log_.reset(meta);
  durability_.log.restart_at(meta.index);
  commit_ = meta.index;
  applied_ = std::max(applied_, meta.index);
  reported_.apply_upto = std::max(reported_.apply_upto, meta.index);
  adopt_configuration();
  matched_ = meta.index;
  if (!leader_.is_none() && !is_leader()) {
    acknowledge();
  }
}

}  // namespace ostraka::protocol::raft
