// Failover and leadership transfer: how a replica becomes the primary, and how it stops.
//
// Invariant: a new primary has every stable entry, and no lease of an earlier epoch is still valid.
// Only a named node requests the next epoch. It leads once the directory has recorded the request
// and its lease promise has expired. Of concurrent requests only one is recorded; a lost request is
// repeated. In a transfer the old primary stops leading before it requests the target's epoch, so
// the target need not wait for the promise.
#include "base/planted_bug.h"
#include "model/wanted_rules.h"
#include "protocol/core/membership.h"
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::protocol::primary_backup {
namespace {

// In heartbeats: the retry interval of a request, and the stagger between backups.
constexpr std::int64_t kAskAgainHeartbeats = 2;
// In election timeouts: the extra wait of a deposed primary. Without it, two nodes that reach the
// directory but not each other, and that both must stay named, would depose each other in a loop.
constexpr std::int64_t kDeposedTimeouts = 6;

model::PrimaryConfig next_epoch_of(const model::PrimaryConfig& now, model::NodeId primary) {
  model::PrimaryConfig next = now;
  ++next.serial;
  next.epoch = now.epoch.next();
  next.primary = primary;
  next.is_handed_over = false;
  std::ranges::replace(next.backups, primary, now.primary);
  return next;
}

}  // namespace

void PrimaryBackup::on(const PrimaryConfigKnown& event) {
  const std::shared_ptr<const model::PrimaryConfig>& update = event.primary_config;
  if (model::is_offer(*update)) {
    take_wanted_rules(update->rules);
    return;
  }
  if (facts_.log_lost || (known_ != nullptr && update->serial <= known_->serial)) {
    return;
  }
  const bool has_handed_over = asked_ != nullptr && asked_->primary != self_ && *asked_ == *update;
  if (known_ == nullptr) {
    watch_.heard = now_;  // its peers may have been unable to reach it until now
  }
  if (known_ == nullptr || known_->members != update->members) {
    out_->configuration = {update, &update->members};
  }
  if (leads_ && !acks_before_commit()) {
    leading_.early_after = log_.last();  // these entries have no commit barriers
  }
  known_ = update;
  asked_.reset();
  commit_quorum_.voters.clear();
  std::ranges::copy_if(known_->members.voters, std::back_inserter(commit_quorum_.voters),
                       [this](const model::Member& voter) { return known_->names(voter.id); });
  if (known_->epoch > hard_.term && known_->primary != self_) {
    enter_epoch(known_->epoch);
  } else if (known_->epoch > hard_.term) {
    stop_leading();
  }
  if (has_handed_over) {
    compose(known_->primary, MessageKind::look);
  }
  if (!leads_) {
    compare_as_outsider();
    watch();
    return;
  }
  take_peers();
  settle_change();
  send_heartbeats();
  reconsider();
  proceed();
}

// Requesting an unchanged configuration only reads the directory.
void PrimaryBackup::on_periodic_check() { out_->primary_config = known_; }

void PrimaryBackup::on(const Campaign&) {
  if (may_take_over() && now_ >= free_at()) {
    request_failover();
  }
}

void PrimaryBackup::on(const StepDown&) {
  if (leads_) {
    stop_leading();
    asked_.reset();
    watch_.heard = now_ + settings_.election_timeout_max * 2;  // let the backups try first
    watch();
  }
}

void PrimaryBackup::on_watch_timer() {
  watch_.timer.fired();
  const base::Duration again = settings_.heartbeat_interval * kAskAgainHeartbeats;
  // The process was paused: first read what the primary has sent meanwhile.
  if (now_ - again > std::exchange(watch_.due, base::Instant::never())) {
    watch_at(now_ + again);
    return;
  }
  watch();
}

void PrimaryBackup::watch_at(base::Instant due) {
  watch_.due = std::min(watch_.due, due);
  watch_.timer.arm(due, *out_);
}

// Takes the next failover step on a node that is not leading, and arms the timer again.
void PrimaryBackup::watch() {
  if (leads_) {
    return;
  }
  transfer_.expire(now_, leader(), *out_);
  watch_at(transfer_.deadline());
  const base::Instant again = now_ + settings_.heartbeat_interval * kAskAgainHeartbeats;
  if (is_named_primary()) {
    if (known_->is_handed_over || now_ >= free_at()) {
      begin_leading();
    } else {
      watch_at(free_at());
    }
  } else if (asked_ != nullptr) {
    out_->primary_config = asked_;
    watch_at(again);
  } else if (may_take_over() && now_ < failover_at()) {
    watch_at(failover_at());
  } else if (may_take_over()) {
    request_failover();
    watch_at(again);
  }
}

bool PrimaryBackup::has_replica_data() const {
  const bool is_begun =
      !log_.last().is_none() || !log_.configuration().configuration->voters.empty();
  return is_begun && !installing_ && !facts_.log_lost && !facts_.diverged_after;
}

// True if the directory names this node as primary of an epoch that it has not begun. The request's
// origin does not matter, even across a restart: an epoch that is not on disk was never begun.
bool PrimaryBackup::is_named_primary() const {
  return known_ != nullptr && known_->primary == self_ && known_->epoch > hard_.term &&
         has_replica_data();
}

bool PrimaryBackup::may_take_over() const {
  if (leads_ || known_ == nullptr || known_->epoch != hard_.term || !has_replica_data()) {
    return false;
  }
  return known_->names(self_) ||
         (planted(base::PlantedBug::appointed_anybody_takes_over) && role() == Role::follower);
}

// From this time on, no lease depends on this node's promise.
base::Instant PrimaryBackup::free_at() const {
  return planted(base::PlantedBug::appointed_leads_within_promise) ? base::Instant()
                                                                   : watch_.promised_until;
}

base::Instant PrimaryBackup::failover_at() const {
  base::Instant at = watch_.heard;
  if (known_->primary != self_) {
    const auto rank = std::ranges::find(known_->backups, self_) - known_->backups.begin();
    at = std::max(free_at(), watch_.is_unreachable ? at : at + settings_.election_timeout_min) +
         settings_.heartbeat_interval * (kAskAgainHeartbeats * rank);
  }
  if (disk_.full || disk_.unfit) {
    at = at + settings_.election_timeout_max;
  }
  if (watch_.was_deposed) {
    at = at + settings_.election_timeout_max * kDeposedTimeouts;
  }
  return at;
}

// The request leaves no state: this node may lead whenever the directory records it.
void PrimaryBackup::request_failover() {
  model::PrimaryConfig next = next_epoch_of(*known_, self_);
  // In modes that drop a silent backup at once, dropping the old primary now saves a second change.
  if (is_chain() || acks_before_commit()) {
    std::erase(next.backups, known_->primary);
  }
  watch_.suspect = known_->primary;
  out_->primary_config = std::make_shared<const model::PrimaryConfig>(std::move(next));
}

void PrimaryBackup::begin_leading() {
  const base::Instant suspect_heard = watch_.heard;
  if (acks_before_commit()) {
    hard_.second_term = known_->epoch;
  }
  enter_epoch(known_->epoch);
  leads_ = true;
  leading_.since = now_;
  leading_.first_of_epoch = log_.last().next();
  leading_.early_after = leading_.first_of_epoch;
  // In performance mode, entries applied in an earlier epoch need not be stable, so unstable bytes
  // may be counted from the start of the log.
  stable_ = acks_before_commit() ? stable_ : commit_;
  for (model::LogIndex i = std::max(stable_, log_.base()).next(); i <= log_.last(); i = i.next()) {
    leading_.unstable_bytes += log_.bytes_at(i) + kEntryOverheadBytes;
  }
  take_peers();
  if (Peer* suspect = find(std::exchange(watch_.suspect, {}));
      suspect != nullptr && !known_->is_handed_over) {
    suspect->heard = std::min(suspect_heard, now_);
    suspect->is_unreachable = true;
  }
  transfer_.note_leader(self_, hard_.term, *out_);
  send_heartbeats();
  append_own(EntryKind::noop, 0);
  reconsider();
  out_->timers.push_back({kHeartbeatTimer, now_ + settings_.heartbeat_interval});
}

void PrimaryBackup::stop_leading() {
  if (std::exchange(leads_, false)) {
    end_reads(base::Instant::never(), base::ErrorCode::no_leader);
    if (leading_.change) {
      fail(leading_.change->id, base::ErrorCode::unknown_outcome);
    }
    out_->timers.push_back({kHeartbeatTimer, base::Instant::never()});
  }
  leading_ = {};
}

void PrimaryBackup::on(const TransferLeadership& event) {
  const bool begins =
      transfer_.begin(event,
                      {.leads = leads_,
                       .leader = leader(),
                       .term = hard_.term,
                       .is_voter = find_member(configuration().voters, event.to) != nullptr,
                       .is_changing = asked_ != nullptr || leading_.change.has_value(),
                       .deadline = now_ + settings_.election_timeout_max},
                      *out_);
  if (begins) {
    proceed();
  }
}

// Once the target has the whole log, this node stops leading for good, and only then requests the
// target's epoch.
void PrimaryBackup::advance_transfer() {
  const Peer* successor = find(transfer_.to());
  if (successor == nullptr || transfer_.is_timeout_now_sent() || asked_ != nullptr ||
      successor->log.match != log_.last() || is_failing(*successor)) {
    return;
  }
  model::PrimaryConfig next = next_epoch_of(*known_, successor->id);
  next.is_handed_over = true;
  if (!next.has_backup(self_) && next.backups.size() < next.backups_wanted()) {
    next.backups.insert(next.backups.begin(), self_);
  }
  transfer_.note_timeout_now_sent(leading_.round, *out_);
  stop_leading();
  asked_ = std::make_shared<const model::PrimaryConfig>(std::move(next));
  watch();
}

}  // namespace ostraka::protocol::primary_backup
