// The backup's side: receives entries and snapshots, makes lease promises, forwards entries along a
// chain, and detects divergence (it has acknowledged entries that the primary lacks).
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/core/admission.h"
#include "protocol/core/membership.h"
#include "protocol/core/reads/lease.h"
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>
#include <iterator>

namespace ostraka::protocol::primary_backup {

void PrimaryBackup::note_primary_contact(const Message& message) {
  watch_.heard = now_;
  watch_.is_unreachable = false;
  watch_.was_deposed = false;
  transfer_.note_leader(message.from, hard_.term, *out_);
  watch_.suspect = {};
  if (following_.matches_primary || installing_) {
    return;
  }
  const model::LogIndex acknowledged = acknowledged_index();
  if ((message.flags & kFlagAcksEarly) == 0 || acknowledged <= stable_ ||
      log_.term_at(acknowledged) == hard_.term ||
      planted(base::PlantedBug::appointed_parted_stays)) {
    following_.matches_primary = true;
    return;
  }
  if (known_ == nullptr || (acks_before_commit() ? known_->ends_of : known_->epoch) != hard_.term) {
    return;
  }
  // The shard has left performance mode. Only epochs before `ends_of` have lost anything.
  if (!acks_before_commit() &&
      (known_->names(self_) || log_.term_at(acknowledged) >= known_->ends_of)) {
    following_.matches_primary = true;
    return;
  }
  const model::LogIndex kept = kept_by_primary(acknowledged);
  following_.matches_primary = kept == acknowledged;
  // Until the epoch has a stable entry, another primary with a longer log may still take over.
  const bool is_final = !acks_before_commit() || (message.flags & kFlagEpochStable) != 0;
  if (kept != acknowledged && is_final && !known_->names(self_)) {
    facts_.diverged_after = kept;
  }
}

// No primary contacts a replica that was replaced while it was down, so it checks for divergence
// against the configuration. Members change only once the epoch has a stable entry, so the recorded
// loss is final.
void PrimaryBackup::compare_as_outsider() {
  const model::Configuration& members = known_->members;
  const bool is_member = find_member(members.voters, self_) != nullptr ||
                         find_member(members.learners, self_) != nullptr;
  // If the configuration is older than this log, its epoch ends say nothing about the log.
  const bool is_covered = log_.term_at(log_.last()) < known_->ends_of;
  if (is_member || !is_covered || following_.matches_primary || installing_) {
    return;
  }
  const model::LogIndex acknowledged = acknowledged_index();
  if (const model::LogIndex kept = kept_by_primary(acknowledged);
      acknowledged > stable_ && kept != acknowledged) {
    facts_.diverged_after = kept;
  }
}

// The last entry that this node applied, or may have acknowledged to a client before a restart.
model::LogIndex PrimaryBackup::acknowledged_index() const {
  const model::LogIndex own = log_.last_at_most(log_.last(), hard_.second_term);
  const bool has_led = !hard_.second_term.is_none() && log_.term_at(own) == hard_.second_term;
  return has_led ? std::max(commit_, own) : commit_;
}

// The last entry up to `upto` that the primary also has; below the log's base if none is known.
model::LogIndex PrimaryBackup::kept_by_primary(model::LogIndex upto) const {
  model::LogIndex at = upto;
  for (; !at.is_none() && at >= log_.base(); at = log_.last_at_most(at, log_.term_at(at).prev())) {
    const auto end = std::ranges::find(known_->ends, log_.term_at(at), &model::EpochEnd::epoch);
    if (end != known_->ends.end()) {
      return std::min(at, end->last);
    }
  }
  return at;
}

void PrimaryBackup::on_append(const Message& message) {
  if (installing_ || !following_.matches_primary || facts_.diverged_after) {
    return;  // the primary will ask again
  }
  // The logs match up to the commit index, so only later entries need the check.
  if (message.index > commit_ && log_.term_at(message.index) != message.log_term) {
    reject_append(message);
    return;
  }
  if (!store_entries(message)) {
    out_->message_refused = true;
    return;
  }
  const model::LogIndex last = message.index + message.entries.size();
  following_.matched = std::max({following_.matched, last, commit_});
  commit_to(std::min(message.commit, last));
  if ((message.flags & kFlagChain) != 0) {
    pass_on(message);
  }
  following_.ack_owed = true;
  if (durable() >= following_.matched) {
    acknowledge();
  }
}

// Replaces the local entries from the first conflict on. False if that is not allowed.
bool PrimaryBackup::store_entries(const Message& message) {
  const auto first = std::ranges::find_if(message.entries, [this](const EntryMeta& entry) {
    return entry.index > commit_ && log_.term_at(entry.index) != entry.term;
  });
  if (first == message.entries.end()) {
    return true;
  }
  if (first->index > log_.last().next() || first->index <= following_.matched ||
      first->term < log_.term_at(first->index.prev())) {
    return false;
  }
  durability_.writes.open(out_->append);
  if (first->index <= log_.last()) {
    out_->append.truncate_from = first->index;
    durability_.log.truncate(first->index);
    log_.truncate_from(first->index);
  }
  for (auto entry = first; entry != message.entries.end(); ++entry) {
    log_.append(*entry);
    out_->append.entries.push_back(*entry);
  }
  return true;
}

// Reports the last position at which the logs can match, skipping whole epochs.
void PrimaryBackup::reject_append(const Message& message) {
  Message& answer = compose(following_.primary, MessageKind::append_ack);
  answer.reject = true;
  answer.index = message.index;
  answer.hint_index = std::max(log_.last_at_most(message.index.prev(), message.log_term), commit_);
  answer.hint_term = log_.term_at(answer.hint_index);
}

// Forwards only under the head's configuration, because another configuration might skip a link.
// Otherwise the head sends the entries directly.
void PrimaryBackup::pass_on(const Message& message) {
  if (known_ == nullptr || known_->serial != message.context || !known_->has_backup(self_)) {
    return;
  }
  const auto next = std::next(std::ranges::find(known_->backups, self_));
  if (next == known_->backups.end()) {
    following_.passed = std::max(following_.passed, message.index + message.entries.size());
    commit_to(std::min(following_.passed, durable()));
    return;
  }
  if (message.index < log_.base()) {
    return;
  }
  const bool waits = !planted(base::PlantedBug::appointed_passed_on_before_durable);
  Message& passed =
      compose(*next, MessageKind::append, waits ? durability_.writes.issued() : AppendToken{});
  passed.flags = message.flags;
  passed.context = message.context;
  passed.index = message.index;
  passed.log_term = message.log_term;
  passed.commit = message.commit;
  passed.entries = message.entries;
}

// Sends one cumulative acknowledgement for everything that is durable now.
void PrimaryBackup::acknowledge() {
  Message& answer = compose(following_.primary, MessageKind::append_ack);
  answer.index = std::min(following_.matched, durable());
  answer.hint_index = following_.matched;
  following_.ack_owed = answer.index < following_.matched;
}

// Requires an entry that is stable and matches the primary's log.
void PrimaryBackup::commit_to(model::LogIndex index) {
  stable_ = std::max(stable_, index);
  commit_ = std::max(commit_, index);
}

void PrimaryBackup::on_heartbeat(const Message& message) {
  // A primary names only entries acknowledged to it as durable, and never truncates them.
  if (message.hint_index > log_.last() && !installing_) {
    facts_.log_lost = true;
    following_ = {};
    out_->log_lost = LogLost{message.from, message.hint_index, log_.last()};
    return;
  }
  // The promise runs from receipt on this node's clock; the primary counts from the send time.
  watch_.promised_until = std::max(watch_.promised_until, now_ + settings_.lease);
  Message& answer = compose(message.from, MessageKind::heartbeat_ack);
  answer.context = message.context;
  answer.stamp = message.stamp;
  answer.index = std::min(following_.matched, durable());
  answer.hint_index = following_.matched;
  answer.log_term = model::Term(known_ == nullptr ? 0 : known_->serial);
  answer.commit = model::LogIndex(std::min(lease_stamp_value(now_), kOrdinalMax));
  answer.flags =
      static_cast<std::uint8_t>((disk_.full ? kFlagDiskFull : 0) | (disk_.unfit ? kFlagUnfit : 0));
  if (!installing_) {
    commit_to(std::min(message.commit, following_.matched));
  }
  take_lease(message);
}

void PrimaryBackup::on(const SnapshotReceived& event) {
  const SnapshotMeta& meta = event.meta;
  // Accept a snapshot only after heartbeats from its sender; otherwise the sender retries.
  const bool is_expected = event.leader_term == hard_.term && event.from == following_.primary &&
                           following_.matches_primary && !facts_.diverged_after && !installing_;
  if (!is_well_formed(event)) {
    out_->message_refused = true;
  } else if (is_expected && meta.index > std::max(commit_, following_.matched) &&
             log_.term_at(meta.index) != meta.term) {
    installing_ = meta;
    out_->install_snapshot = meta;
    return;
  }
  out_->discard_snapshot = true;
}

// The snapshot's contents may not be stable yet, and may come from a previous primary.
void PrimaryBackup::on(const SnapshotInstalled& event) {
  const SnapshotMeta& meta = event.meta;
  installing_.reset();
  OSTRAKA_ASSERT(meta.index > commit_, "a snapshot replaced what is committed here");
  log_.reset(meta);
  durability_.log.restart_at(meta.index);
  commit_ = meta.index;
  facts_.told.apply_upto = std::max(facts_.told.apply_upto, meta.index);
  if (following_.matches_primary) {
    following_.matched = meta.index;
    acknowledge();
  }
  watch();
}

}  // namespace ostraka::protocol::primary_backup
