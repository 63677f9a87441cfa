// Replication: proposals, AppendEntries, commit (Raft paper 5.3, 5.4.2; thesis 10.2.1 for the
// leader's parallel write).
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/raft/internal/quorum_value.h"
#include "protocol/raft/raft.h"

#include <algorithm>
#include <utility>

namespace ostraka::protocol::raft {

void Raft::on(const Propose& event) {
  if (!is_leader()) {
    fail(event.id, leader_.is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader);
    return;
  }
  if (parts_.transfer.is_under_way()) {
    fail(event.id, base::ErrorCode::no_leader);  // thesis 3.10: no proposals during a transfer
    return;
  }
  if (event.payload_bytes > Log::kPayloadBytesMax) {
    fail(event.id, base::ErrorCode::too_large);
    return;
  }
  const std::uint64_t cost = std::uint64_t{event.payload_bytes} + kEntryOverheadBytes;
  std::uint64_t& uncommitted = parts_.leading.uncommitted_bytes;
  if (uncommitted != 0 && uncommitted + cost > settings_.max_uncommitted_bytes) {
    fail(event.id, base::ErrorCode::busy);
    return;
  }
  out_->proposed.push_back({event.id, log_.last().next(), hard_.term});
  append_own(EntryKind::data, event.payload_bytes, nullptr);
}

// The leader writes and sends in parallel; it counts itself only on Durable.
void Raft::append_own(EntryKind kind, std::uint32_t payload_bytes,
                      std::shared_ptr<const model::Configuration> configuration) {
  const EntryMeta entry{log_.last().next(), hard_.term, kind, payload_bytes};
  open_append();
  log_.append(entry);
  out_->append.entries.push_back(entry);
  parts_.leading.uncommitted_bytes += std::uint64_t{payload_bytes} + kEntryOverheadBytes;
  if (configuration != nullptr) {
    out_->append.configurations.push_back({entry.index, configuration});
    log_.add_configuration({entry.index, std::move(configuration)});
    adopt_configuration();
  }
  send_to_all();
}

model::Term Raft::last_term_of(const Message& message) {
  return message.entries.empty() ? message.log_term : message.entries.back().term;
}

void Raft::on_append(const Message& message) {
  note_leader_heard(std::max(now_, parts_.election.heard_leader));
  if (installing_) {
    return;  // the log is being replaced; the leader will retry
  }
  // The logs match up to the commit index (leader completeness), so only later entries are checked.
  if (message.index > commit_ && log_.term_at(message.index) != message.log_term) {
    reject_append(message);
    return;
  }
  const model::LogIndex last = message.index + message.entries.size();
  store_entries(message);
  if (last > log_.last() || (last > commit_ && log_.term_at(last) != last_term_of(message))) {
    return;  // the message was invalid
  }
  matched_ = std::max({matched_, last, commit_});
  schedule_ack();
  commit_to(std::min(message.commit, last));
}

// Figure 2, AppendEntries receiver 3 and 4: replaces the local entries from the first conflict on.
void Raft::store_entries(const Message& message) {
  std::size_t at = 0;
  while (at < message.entries.size()) {
    const EntryMeta& entry = message.entries[at];
    if (entry.index > commit_ && log_.term_at(entry.index) != entry.term) {
      break;
    }
    ++at;
  }
  if (at == message.entries.size()) {
    return;
  }
  const model::LogIndex from = message.entries[at].index;
  if (from > log_.last().next() || message.entries[at].term < log_.term_at(from.prev())) {
    refuse(message.from, message.kind);
    return;
  }
  open_append();
  bool configured = false;
  if (from <= log_.last()) {
    configured = truncate(from);
  }
  for (std::size_t i = at; i < message.entries.size(); ++i) {
    log_.append(message.entries[i]);
    out_->append.entries.push_back(message.entries[i]);
  }
  for (const ConfigurationAt& configuration : message.configurations) {
    if (configuration.index >= from) {
      out_->append.configurations.push_back(configuration);
      log_.add_configuration(configuration);
      configured = true;
    }
  }
  if (configured) {
    adopt_configuration();
  }
  trace(TraceKind::appended, from.value(), log_.last().value(), log_.last_term().value());
}

bool Raft::truncate(model::LogIndex from) {
  OSTRAKA_ASSERT(from > commit_, "a committed entry would be truncated");
  out_->append.truncate_from = from;
  durability_.log.truncate(from);
  trace(TraceKind::truncated, from.value());
  return log_.truncate_from(from);
}

// The optimisation of section 5.3: reports the last position at which the logs can match, skipping
// whole terms.
void Raft::reject_append(const Message& message) {
  model::LogIndex hint = log_.last_at_most(message.index.prev(), message.log_term);
  hint = std::max(hint, commit_);
  Message& answer = compose(message.from, MessageKind::append_ack);
  answer.reject = true;
  answer.index = message.index;
  answer.hint_index = hint;
  answer.hint_term = log_.term_at(hint);
  trace(TraceKind::rejected, message.index.value(), hint.value(), answer.hint_term.value());
}

// Entries that are not durable yet are acknowledged together, on the next write completion.
void Raft::schedule_ack() {
  Durability& d = durability_;
  d.ack_owed = true;
  if (d.log.index() >= matched_ || planted(base::PlantedBug::raft_ack_before_durable)) {
    acknowledge();
  }
}

// Sends one cumulative acknowledgement for everything that is durable now.
void Raft::acknowledge() {
  Durability& d = durability_;
  Message& answer = compose(leader_, MessageKind::append_ack);
  answer.index = planted(base::PlantedBug::raft_ack_before_durable)
                     ? matched_
                     : std::min(matched_, d.log.index());
  answer.hint_index = matched_;
  d.ack_owed = answer.index < matched_;
}

void Raft::on_append_ack(const Message& message) {
  Peer* peer = find(message.from);
  if (!is_leader() || peer == nullptr || parts_.leading.removed.is_stale(peer->id, peer->round)) {
    return;
  }
  note_heard(*peer);
  if (message.reject) {
    backtrack(*peer, message);
    return;
  }
  note_match(*peer, message.index, message.hint_index);
  // The acknowledgement covers the probe or query, so the logs match up to there.
  if (peer = find(message.from); peer != nullptr && is_leader()) {
    if (peer->flow == Flow::probe && peer->received >= peer->probe_last) {
      peer->begin_replicate(now_, settings_);
    }
    send_entries(*peer);
    advance_transfer();
  }
}

// Figure 2, last rule for leaders, and section 5.4.2: only entries of the current term are counted.
void Raft::advance_commit() {
  const std::uint64_t held = quorum_value([](const Peer& peer) { return peer.match.value(); });
  const model::LogIndex index{held};
  if (index <= commit_ || index > log_.last()) {
    return;
  }
  if (log_.term_at(index) != hard_.term && !planted(base::PlantedBug::raft_commit_any_term)) {
    return;
  }
  for (model::LogIndex i = commit_.next(); i <= index; i = i.next()) {
    parts_.leading.uncommitted_bytes -= log_.bytes_at(i) + kEntryOverheadBytes;
  }
  commit_ = index;
  trace(TraceKind::committed, index.value());
  reads_.advance();
  continue_change();
}

void Raft::commit_to(model::LogIndex index) {
  if (index > commit_) {
    commit_ = std::min(index, log_.last());
    trace(TraceKind::committed, commit_.value());
  }
}

}  // namespace ostraka::protocol::raft
