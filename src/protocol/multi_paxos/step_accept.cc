// Phase 2: proposals, accepts, heartbeats and the chosen prefix (Paxos Made Simple 2.2 and 2.3).
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/multi_paxos/internal/quorum_value.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>
#include <utility>

namespace ostraka::protocol::multi_paxos {

// Requires fewer than alpha open slots, so that the slot's voters are known; promises from those
// voters; and that the values adopted from reports are durable.
bool MultiPaxos::may_propose(model::LogIndex slot) const {
  return slot - commit_ < tuning_.alpha && is_durable(parts_.election.recorded) &&
         has_promises(slot) && (slot < in_force_from() || are_ready());
}

void MultiPaxos::on(const Propose& event) {
  if (!is_leader()) {
    fail(event.id, leader_.is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader);
    return;
  }
  if (parts_.transfer.is_under_way()) {
    fail(event.id, base::ErrorCode::no_leader);  // no proposals during a leadership transfer
    return;
  }
  if (event.payload_bytes > SlotLog::kPayloadBytesMax) {
    fail(event.id, base::ErrorCode::too_large);
    return;
  }
  const Leading& leading = parts_.leading;
  const model::LogIndex slot = leading.proposed.next();
  const std::uint64_t cost = std::uint64_t{event.payload_bytes} + kEntryOverheadBytes;
  const bool full = leading.uncommitted_bytes != 0 &&
                    leading.uncommitted_bytes + cost > settings_.max_uncommitted_bytes;
  // A steady load would otherwise keep slots open, and the change would never be closed.
  const bool must_close_change = configuration().is_joint() && open_change() == nullptr;
  if (full || must_close_change || leading.proposed < leading.inherited || !may_propose(slot)) {
    fail(event.id, base::ErrorCode::busy);
    return;
  }
  out_->proposed.push_back({event.id, slot, hard_.term});
  propose_own(EntryKind::data, event.payload_bytes, nullptr);
}

// The leader writes and sends in parallel; it counts itself only on Durable.
void MultiPaxos::propose_own(EntryKind kind, std::uint32_t payload_bytes,
                             std::shared_ptr<const model::Configuration> configuration) {
  put_at_own_ballot({parts_.leading.proposed.next(), hard_.term, kind, payload_bytes},
                    std::move(configuration));
  send_to_all();
}

void MultiPaxos::put_at_own_ballot(EntryMeta entry,
                                   std::shared_ptr<const model::Configuration> configuration) {
  write(entry, std::move(configuration));
  parts_.leading.proposed = entry.index;
  parts_.leading.uncommitted_bytes += std::uint64_t{entry.payload_bytes} + kEntryOverheadBytes;
}

void MultiPaxos::on_accept(const Message& message) {
  parts_.election.heard_leader = now_;
  parts_.election.leader_unreachable = false;
  postpone_election(now_ + parts_.election.timeout);
  if (installing_) {
    return;  // the leader will retry
  }
  if (!stream_.heard) {
    stream_ = {.heard = true, .prefix = commit_, .chosen = commit_};
    follow_prefix();  // slots accepted at this ballot before a restart
  }
  if (!store(message)) {
    refuse(message);
    return;
  }
  stream_.chosen = std::max(stream_.chosen, known_chosen(message));
  commit_to(std::min(stream_.chosen, stream_.prefix));
  // A gap among the chosen slots may hide the change that makes this node a voter. If the node
  // helped to close that change, the old voters would leave, and no node would campaign.
  if (commit_ >= stream_.chosen) {
    acknowledge_ranges(message);
  }
  if (message.context != 0) {
    answer_probe(message);
  } else if (!message.entries.empty()) {
    durability_.ack_owed = true;
    if (durable_upto() >= stream_.prefix || planted(base::PlantedBug::paxos_ack_before_durable)) {
      acknowledge();
    }
  }
}

// The leader's commit index, or what the window implies: slot s is proposed only once the slots up
// to s - alpha + 1 are chosen.
model::LogIndex MultiPaxos::known_chosen(const Message& message) const {
  const model::LogIndex last =
      message.entries.empty() ? model::LogIndex{} : message.entries.back().index;
  const bool implied =
      last.value() >= tuning_.alpha && !planted(base::PlantedBug::paxos_chosen_over_gap);
  return implied ? std::max(message.commit, last - (tuning_.alpha - 1)) : message.commit;
}

// Slots of the leader's ballot are accepted at any position. Slots of older ballots are already
// chosen. They are taken only in order, because nothing stored marks them as chosen.
bool MultiPaxos::store(const Message& message) {
  for (const EntryMeta& entry : message.entries) {
    if (entry.index <= stream_.prefix) {
      continue;
    }
    if (entry.index - commit_ > kSlotsAheadMax) {
      return false;
    }
    const bool chosen = entry.term < message.term;
    if (chosen && entry.index != stream_.prefix.next()) {
      continue;
    }
    // If this node has a higher ballot than the chosen entry, it already holds the same value.
    if (log_.term_at(entry.index) < entry.term ||
        (planted(base::PlantedBug::paxos_accept_below_promise) && message.term < hard_.term)) {
      std::shared_ptr<const model::Configuration> configuration;
      for (const ConfigurationAt& at : message.configurations) {
        if (at.index == entry.index) {
          configuration = at.configuration;
        }
      }
      write(entry, std::move(configuration));
    }
    if (chosen) {
      stream_.prefix = entry.index;
    }
    follow_prefix();
  }
  if (out_->append.present && !out_->append.entries.empty()) {
    trace(TraceKind::accepted, out_->append.entries.front().index.value(),
          out_->append.entries.back().index.value(), message.term.value());
  }
  return true;
}

void MultiPaxos::follow_prefix() {
  while (log_.term_at(stream_.prefix.next()) == hard_.term) {
    stream_.prefix = stream_.prefix.next();
  }
}

// Acknowledges slots beyond a gap as ranges, each once all writes so far are durable.
void MultiPaxos::acknowledge_ranges(const Message& message) {
  const std::vector<EntryMeta>& entries = message.entries;
  const auto is_beyond = [this, &message](const EntryMeta& entry) {
    return entry.term == message.term && entry.index > stream_.prefix;
  };
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (!is_beyond(entries[i])) {
      continue;
    }
    const model::LogIndex first = entries[i].index;
    while (i + 1 < entries.size() && entries[i + 1].index == entries[i].index.next() &&
           is_beyond(entries[i + 1])) {
      ++i;
    }
    Message& answer =
        compose(message.from, MessageKind::accepted,
                planted(base::PlantedBug::paxos_ack_before_durable) ? durability_.hard_state
                                                                    : durability_.writes.issued());
    answer.term = message.term;
    answer.flags = kFlagRange;
    answer.index = first;
    answer.hint_index = entries[i].index;
  }
}

// Replies at once with what has been received, durable or not.
void MultiPaxos::answer_probe(const Message& message) {
  Message& answer = compose(message.from, MessageKind::accepted);
  answer.index = std::min(stream_.prefix, durable_upto());
  answer.hint_index = stream_.prefix;
  answer.context = message.context;
  durability_.ack_owed = answer.index < stream_.prefix;
}

// Sends one cumulative acknowledgement for everything that is durable now.
void MultiPaxos::acknowledge() {
  Durability& d = durability_;
  Message& answer = compose(leader_, MessageKind::accepted);
  answer.index = planted(base::PlantedBug::paxos_ack_before_durable)
                     ? stream_.prefix
                     : std::min(stream_.prefix, durable_upto());
  answer.hint_index = stream_.prefix;
  d.ack_owed = answer.index < stream_.prefix;
}

// A heartbeat names only slots acknowledged as durable at the leader's ballot, and such a slot
// never becomes empty again. During a snapshot installation the log is about to change.
bool MultiPaxos::has_lost(model::LogIndex acknowledged) const {
  return acknowledged > log_.filled() && !installing_;
}

// Stable storage has lost writes, so this node's promises can no longer be trusted.
void MultiPaxos::lose_log(const Message& message) {
  log_lost_ = true;
  durability_.ack_owed = false;
  out_->log_lost = LogLost{message.from, message.hint_index, log_.filled()};
  trace(TraceKind::log_lost, message.hint_index.value(), log_.filled().value());
  become_follower({});
}

void MultiPaxos::on_heartbeat(const Message& message) {
  if (has_lost(message.hint_index)) {
    lose_log(message);
    return;
  }
  parts_.election.heard_leader = now_;
  parts_.election.leader_unreachable = false;
  postpone_election(now_ + parts_.election.timeout);
  trim_limit_ = std::max(trim_limit_, message.index);
  Message& answer = compose(message.from, MessageKind::heartbeat_ack);
  answer.context = message.context;
  answer.stamp = message.stamp;
  answer.index = std::min(stream_.prefix, durable_upto());
  answer.hint_index = stream_.prefix;
  answer.commit = applied_;
  if ((message.flags & kFlagPromise) != 0) {
    // The promise runs from receipt on this node's clock; the leader counts from the send time.
    parts_.promise.extend(now_ + settings_.lease, message.term, message.context);
    answer.flags = kFlagPromise;
  }
  answer.flags |= disk_.full ? kFlagDiskFull : 0;
  answer.flags |= disk_.unfit ? kFlagUnfit : 0;
  commit_to(std::min(message.commit, stream_.prefix));
}

void MultiPaxos::on_accepted(const Message& message) {
  Peer* peer = find(message.from);
  if (!is_leader() || peer == nullptr || message.reject ||
      parts_.leading.removed.is_stale(peer->id, peer->round)) {
    return;
  }
  note_heard(*peer);
  if ((message.flags & kFlagRange) != 0) {
    note_range(*peer, {message.index, message.hint_index});
  } else {
    note_match(*peer, message.index, message.hint_index);
  }
  advance_commit();
  if (peer = find(message.from); peer != nullptr && is_leader()) {
    take_answer(*peer, message);
    send_slots(*peer);
    advance_transfer();
  }
  extend();
}

void MultiPaxos::on_heartbeat_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (!is_leader() || peer == nullptr || message.reject || message.context > parts_.leading.round ||
      message.stamp > now_ || parts_.leading.removed.is_stale(peer->id, message.context)) {
    return;
  }
  note_heard(*peer);
  peer->disk_full = (message.flags & kFlagDiskFull) != 0;
  peer->unfit = (message.flags & kFlagUnfit) != 0;
  peer->applied = std::max(peer->applied, std::min(message.commit, commit_));
  // The peer reports less than before, in reply to a later round, so it has restarted. It has
  // forgotten which slots are chosen, and reports its prefix again.
  const bool forgot = message.hint_index < peer->received &&
                      message.context > peer->received_round && peer->flow == Flow::replicate;
  peer->round = std::max(peer->round, message.context);
  if ((message.flags & kFlagPromise) != 0 && message.context > parts_.leading.lease_floor) {
    const base::Instant from =
        planted(base::PlantedBug::paxos_lease_from_receipt) ? now_ : message.stamp;
    peer->lease_stamp = std::max(peer->lease_stamp, from);
    update_lease();
  }
  if (forgot) {
    peer->received = {};
    begin_probe(*peer, commit_.next());
  }
  note_match(*peer, message.index, message.hint_index);
  advance_commit();
  if (peer = find(message.from); peer != nullptr && is_leader()) {
    if (peer->is_overdue(message.context, now_)) {
      ask(*peer);
    }
    send_slots(*peer);
    advance_transfer();
  }
  extend();
  reads_.advance();
}

void MultiPaxos::send_heartbeats() {
  Leading& leading = parts_.leading;
  ++leading.round;
  // Trim only slots that a quorum has applied; any quorum that elects a leader intersects it.
  trim_limit_ =
      std::max(trim_limit_,
               model::LogIndex{quorum_value(electorate_now(), Phase::two, [this](const Peer& p) {
                 return (p.id == self_ ? applied_ : p.applied).value();
               })});
  const bool given_up = parts_.transfer.is_timeout_now_sent();
  const bool keeps = planted(base::PlantedBug::paxos_lease_kept_in_transfer);
  for (const Peer& peer : peers_) {
    if (peer.id == self_) {
      continue;
    }
    Message& message = compose(peer.id, MessageKind::heartbeat);
    message.context = leading.round;
    message.commit = std::min(commit_, peer.match);
    message.hint_index = peer.match;
    message.index = trim_limit_;
    message.stamp = now_;
    message.flags = given_up && !keeps ? 0 : kFlagPromise;
  }
}

// True if a quorum of the slot's voters has accepted it at this ballot.
bool MultiPaxos::is_chosen(model::LogIndex slot) const {
  return quorum_value(electorate_of(slot), Phase::two, [this, slot](const Peer& peer) {
           const bool has = peer.id == self_ ? slot <= durable_upto() : has_accepted(peer, slot);
           return std::uint64_t{has ? 1U : 0U};
         }) != 0;
}

void MultiPaxos::advance_commit() {
  if (!is_leader()) {
    return;
  }
  const model::LogIndex before = commit_;
  model::LogIndex upto = before;
  for (model::LogIndex slot = before.next(); slot <= parts_.leading.proposed; slot = slot.next()) {
    if (is_chosen(slot)) {
      upto = slot;
    } else if (!planted(base::PlantedBug::paxos_chosen_over_gap)) {
      break;
    }
  }
  if (settings_.trace) {
    trace_chosen_beyond();
  }
  if (upto == before) {
    return;
  }
  for (model::LogIndex slot = before.next(); slot <= upto; slot = slot.next()) {
    parts_.leading.uncommitted_bytes -= log_.bytes_at(slot) + kEntryOverheadBytes;
  }
  commit_to(upto);
  reads_.advance();
}

// For golden logs only: traces a slot that is chosen before its predecessor.
void MultiPaxos::trace_chosen_beyond() {
  Leading& leading = parts_.leading;
  for (const Peer& peer : peers_) {
    for (const SlotRange& range : peer.beyond) {
      for (model::LogIndex slot = std::max(range.first, leading.beyond.next());
           slot <= range.last && slot <= leading.proposed; slot = slot.next()) {
        if (slot > commit_.next() && is_chosen(slot)) {
          leading.beyond = slot;
          trace(TraceKind::chosen_beyond, slot.value());
        }
      }
    }
  }
}

void MultiPaxos::commit_to(model::LogIndex index) {
  if (index > commit_) {
    const model::LogIndex before = commit_;
    commit_ = index;
    trace(TraceKind::chosen, commit_.value());
    adopt_chosen(before);
  }
}

}  // namespace ostraka::protocol::multi_paxos
