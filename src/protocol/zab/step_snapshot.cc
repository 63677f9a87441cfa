// SNAP (Medeiros, section 4.3): a snapshot for a follower that needs compacted entries. The driver
// transfers it. The protocol pauses the session's entries meanwhile, and decides whether to install
// a received snapshot. NEWLEADER follows SNAP as it follows DIFF.
#include "base/assert.h"
#include "protocol/core/admission.h"
#include "protocol/zab/zab.h"

#include <algorithm>

namespace ostraka::protocol::zab {

void Zab::want_snapshot(Peer& peer) {
  if (now_ - peer.heard > settings_.election_timeout_max) {
    // The peer is unreachable; the reply to a later ping triggers a retry.
    peer.pause_probe(parts_.leading.round);
    return;
  }
  peer.begin_snapshot();
  out_->send_snapshot.push_back({peer.id, log_.base().prev()});
  trace(TraceKind::snap, peer.id.value(), log_.base().value());
}

void Zab::on(const SnapshotSent& event) {
  Peer* peer = find(event.to);
  if (!leads() || peer == nullptr || peer->flow != Flow::snapshot) {
    return;
  }
  if (event.ok) {
    note_heard(*peer);
    begin_probe(*peer, std::min(event.index, log_.last()).next());
    send_entries(*peer);
  } else {
    begin_probe(*peer, peer->match.next());
    peer->pause_probe(parts_.leading.round);  // retry after the next ping
    peer->probe_last = peer->next.prev();
  }
}

void Zab::on(const SnapshotReceived& event) {
  const SnapshotMeta& meta = event.meta;
  if (event.from == self_ || !is_well_formed(event)) {
    refuse_snapshot();
    return;
  }
  if (log_lost_ || installing_ || !follows(event.from) || event.leader_term != hard_.term ||
      phase_ < Phase::synchronisation) {
    out_->discard_snapshot = true;  // from a session that has ended
    return;
  }
  hear_leader();
  if (meta.index <= commit_) {
    out_->discard_snapshot = true;
    return;
  }
  if (log_.term_at(meta.index) == meta.term) {
    // Equal zxids imply equal histories: the log has it all, and later entries may be needed.
    out_->discard_snapshot = true;
    commit_to(meta.index);
    return;
  }
  if (meta.index <= parts_.following.matched) {
    // The same leader sent a different entry at that index, which might be committed during the
    // installation.
    refuse_snapshot();
    return;
  }
  installing_ = meta;
  out_->install_snapshot = meta;
  trace(TraceKind::snapshot_install, meta.index.value(), meta.term.value());
}

void Zab::refuse_snapshot() {
  out_->message_refused = true;
  out_->discard_snapshot = true;
}

void Zab::on(const SnapshotInstalled& event) {
  const SnapshotMeta& meta = event.meta;
  installing_.reset();
  OSTRAKA_ASSERT(meta.index > commit_, "a snapshot replaced what is committed here");
  log_.reset(meta);
  durability_.log.restart_at(meta.index);
  commit_ = meta.index;
  applied_ = std::max(applied_, meta.index);
  reported_.apply_upto = std::max(reported_.apply_upto, meta.index);
  adopt_configuration();
  if (!leads() && phase_ >= Phase::synchronisation) {
    parts_.following.matched = std::max(parts_.following.matched, meta.index);
    acknowledge();
  }
}

}  // namespace ostraka::protocol::zab
