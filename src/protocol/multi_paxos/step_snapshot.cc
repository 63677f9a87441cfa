// Snapshots. The driver transfers them. The protocol pauses replication to the peer meanwhile, and
// decides whether to install a received snapshot. An acceptor keeps the slots that it accepted
// after the snapshot's index, because it has promised to remember them.
#include "base/assert.h"
#include "protocol/multi_paxos/internal/admission.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>

namespace ostraka::protocol::multi_paxos {

void MultiPaxos::want_snapshot(Peer& peer) {
  if (now_ - peer.heard > settings_.election_timeout_max) {
    // The peer is unreachable; the reply to a later heartbeat triggers a retry.
    peer.pause_probe(parts_.leading.round);
    return;
  }
  peer.begin_snapshot();
  out_->send_snapshot.push_back({peer.id, log_.base().prev()});
  trace(TraceKind::snapshot_wanted, peer.id.value(), log_.base().value());
}

void MultiPaxos::on(const SnapshotSent& event) {
  Peer* peer = find(event.to);
  if (!is_leader() || peer == nullptr || peer->flow != Flow::snapshot) {
    return;
  }
  if (event.ok) {
    peer->heard = now_;
    begin_probe(*peer, std::min(event.index, parts_.leading.proposed).next());
    send_slots(*peer);
  } else {
    begin_probe(*peer, peer->received.next());
    peer->pause_probe(parts_.leading.round);  // retry after the next heartbeat
  }
}

void MultiPaxos::on(const SnapshotReceived& event) {
  const SnapshotMeta& meta = event.meta;
  if (installing_ || event.leader_term < hard_.term) {
    out_->discard_snapshot = true;
    return;
  }
  if (event.from == self_ || !is_well_formed(event)) {
    refuse_snapshot();
    return;
  }
  seen_ = std::max(seen_, event.leader_term);
  if (event.leader_term > hard_.term) {
    promise(event.leader_term);
    become_follower(event.from);
  } else if (leader_ != event.from) {
    become_follower(event.from);
  }
  parts_.election.heard_leader = now_;
  postpone_election(now_ + parts_.election.timeout);
  if (meta.index <= commit_) {
    out_->discard_snapshot = true;
    return;
  }
  if (meta.index <= stream_.prefix) {  // the log already has all of it, and it is chosen
    out_->discard_snapshot = true;
    commit_to(meta.index);
    return;
  }
  installing_ = meta;
  out_->install_snapshot = meta;
  trace(TraceKind::snapshot_install, meta.index.value(), meta.term.value());
}

void MultiPaxos::refuse_snapshot() {
  out_->message_refused = true;
  out_->discard_snapshot = true;
}

void MultiPaxos::on(const SnapshotInstalled& event) {
  const SnapshotMeta& meta = event.meta;
  installing_.reset();
  OSTRAKA_ASSERT(meta.index > commit_, "a snapshot replaces what is chosen here");
  log_.start_after(meta);
  commit_ = meta.index;
  applied_ = std::max(applied_, meta.index);
  reported_.apply_upto = std::max(reported_.apply_upto, meta.index);
  chosen_ = {.index = meta.index, .exact = false, .configuration = meta.configuration};
  adopt_configuration();
  if (!leader_.is_none() && !is_leader()) {
    stream_ = {.heard = true, .prefix = commit_, .chosen = commit_};
    follow_prefix();
    acknowledge();
  }
}

}  // namespace ostraka::protocol::multi_paxos
