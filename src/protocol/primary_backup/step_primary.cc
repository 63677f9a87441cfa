// The primary's side: proposals, heartbeats, and the stable and commit indices.
#include "base/planted_bug.h"
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>

namespace ostraka::protocol::primary_backup {

std::optional<base::ErrorCode> PrimaryBackup::refusal_of(const Propose& event) const {
  if (transfer_.is_under_way()) {
    return base::ErrorCode::no_leader;  // no proposals during a leadership transfer
  }
  if (event.payload_bytes > Log::kPayloadBytesMax) {
    return base::ErrorCode::too_large;
  }
  // Another node may have taken over, in which case writes acknowledged here would be lost.
  const bool is_in_doubt =
      acks_before_commit() &&
      now_ - settings_.election_timeout_max > std::max(leading_.lease_until, leading_.since);
  if (leading_.lacks_backups || is_in_doubt) {
    return base::ErrorCode::no_quorum;
  }
  const std::uint64_t cost = std::uint64_t{event.payload_bytes} + kEntryOverheadBytes;
  if (leading_.unstable_bytes != 0 &&
      leading_.unstable_bytes + cost > settings_.max_uncommitted_bytes) {
    return base::ErrorCode::busy;
  }
  return std::nullopt;
}

void PrimaryBackup::on(const Propose& event) {
  if (!leads_) {
    fail_not_primary(event.id);
    return;
  }
  if (const std::optional<base::ErrorCode> refusal = refusal_of(event)) {
    fail(event.id, *refusal);
    return;
  }
  out_->proposed.push_back({event.id, log_.last().next(), hard_.term});
  if (event.needs_backups && acks_before_commit()) {
    leading_.commit_barriers.push_back(log_.last().next());
  }
  append_own(EntryKind::data, event.payload_bytes);
}

void PrimaryBackup::append_own(EntryKind kind, std::uint32_t payload_bytes) {
  const EntryMeta entry{log_.last().next(), hard_.term, kind, payload_bytes};
  durability_.writes.open(out_->append);
  log_.append(entry);
  out_->append.entries.push_back(entry);
  leading_.unstable_bytes += std::uint64_t{payload_bytes} + kEntryOverheadBytes;
  send_entries();
}

void PrimaryBackup::on_heartbeat_timer() {
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
  for (Peer& peer : leading_.peers) {
    if (peer.log.match >= durable()) {
      peer.stored_at = now_;
    }
    if (is_absent(peer)) {
      peer.catch_up = CatchUpMark(stable_);  // a stale mark would make commits wait for a backlog
    } else {
      peer.catch_up.advance(stable_, leading_.round + 1, peer.round);
    }
  }
  transfer_.expire(now_, self_, *out_);
  end_reads(now_, base::ErrorCode::no_quorum);
  settle_change();
  out_->primary_config = asked_;
  reconsider();
  send_heartbeats();
  proceed();
}

void PrimaryBackup::on_append_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (peer == nullptr || leading_.removed.is_stale(peer->id, peer->round)) {
    return;
  }
  peer->heard = now_;
  peer->is_unreachable = false;
  if (message.reject) {
    backtrack(*peer, message);
  } else {
    note_match(*peer, message.index, message.hint_index);
    // The acknowledgement covers the probe or query, so the logs match up to there.
    if (peer->log.flow == Flow::probe && peer->log.received >= peer->log.probe_last) {
      peer->log.begin_replicate(now_, settings_);
    }
  }
  if (peer->joining_since || leading_.lacks_backups || leading_.holds_commits) {
    reconsider();
  }
  proceed();
}

void PrimaryBackup::on_heartbeat_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (peer == nullptr || message.context > leading_.round || message.stamp > now_ ||
      leading_.removed.is_stale(peer->id, message.context)) {
    return;
  }
  peer->heard = now_;
  peer->is_unreachable = false;
  peer->lease_stamp = std::max(peer->lease_stamp, message.stamp);
  update_lease();
  Progress& log = peer->log;
  if (message.context >= peer->round) {
    peer->round = message.context;
    peer->serial = message.log_term.value();
    // The driver clears the stamp if the two nodes differ in their clock rates or leases.
    peer->told = {message.stamp == base::Instant() ? model::LogIndex{} : message.commit,
                  leading_.round, now_};
    peer->unfit = (message.flags & kFlagUnfit) != 0;
    peer->full_since = (message.flags & kFlagDiskFull) != 0
                           ? std::optional(peer->full_since.value_or(now_))
                           : std::nullopt;
    // The peer restarted within the epoch and lost its non-durable entries, so probe it again.
    if (message.hint_index.is_none() && !log.received.is_none() && log.flow == Flow::replicate) {
      log.received = log.match;
      log.begin_probe(log.match.next(), now_);
    }
  }
  note_match(*peer, message.index, message.hint_index);
  if (log.is_overdue(message.context, now_)) {
    send_probe(*peer);
  }
  if (peer->joining_since || leading_.lacks_backups || leading_.holds_commits) {
    reconsider();
  }
  proceed();
}

std::uint8_t PrimaryBackup::epoch_flags() const {
  const bool may_have_lost = acks_before_commit() || !known_->ends_of.is_none();
  return static_cast<std::uint8_t>((may_have_lost ? kFlagAcksEarly : 0) |
                                   (is_settled() ? kFlagEpochStable : 0));
}

void PrimaryBackup::send_heartbeats() {
  ++leading_.round;
  for (Peer& peer : leading_.peers) {
    Message& message = compose(peer.id, MessageKind::heartbeat);
    message.context = leading_.round;
    message.commit = std::min(stable_, peer.log.match);
    message.hint_index = peer.log.match;
    message.stamp = now_;
    message.flags = epoch_flags();
    grant_lease(peer, message);
  }
}

void PrimaryBackup::advance_commit() {
  model::LogIndex held = durable();
  for (const Peer& peer : leading_.peers) {
    if (peer.is_in_sync || peer.joining_since) {
      held = std::min(held, peer.log.match);
    }
  }
  const bool has_backups = !has_mode(model::BackupMode::protection) ||
                           known_->backups.size() >= known_->backups_wanted();
  // Stable entries may be trimmed, after which later primaries rely on the recorded epoch ends.
  const bool has_ends = !acks_before_commit() || known_->ends_of == hard_.term;
  if (held > stable_ && held >= leading_.first_of_epoch && has_backups && has_ends) {
    for (model::LogIndex i = std::max(stable_, log_.base()).next(); i <= held; i = i.next()) {
      leading_.unstable_bytes -= log_.bytes_at(i) + kEntryOverheadBytes;
    }
    stable_ = held;
    commit_ = std::max(commit_, held);
  }
  Ring<model::LogIndex>& commit_barriers = leading_.commit_barriers;
  while (!commit_barriers.empty() && commit_barriers.front() <= stable_) {
    commit_barriers.pop_front();
  }
  if (!commits_early()) {
    return;
  }
  const bool passes = commit_barriers.empty() || planted(base::PlantedBug::appointed_steps_ahead);
  commit_ =
      std::max(commit_, passes ? durable() : std::min(durable(), commit_barriers.front().prev()));
}

// Acts on any new state. Call it last in a step, because the node may stop leading.
void PrimaryBackup::proceed() {
  advance_commit();
  send_entries();
  advance_reads();
  advance_transfer();
}

}  // namespace ostraka::protocol::primary_backup
