// The primary's management of the in-sync set and of membership.
//
// Invariant: every backup that the directory may name has all stable entries. A failing backup is
// waited for until its removal is recorded. A joining backup is waited for before it is requested,
// and is requested only once it has caught up. While a request is pending, commits wait for the
// backups of both configurations.
#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/core/membership.h"
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::protocol::primary_backup {
namespace {

// In election timeouts: how long a backup may reply without storing anything, which one large entry
// can cause. Also the backoff for a peer that failed to catch up in time.
constexpr std::int64_t kStalledTimeouts = 4;

bool is_voter(const model::Configuration& members, model::NodeId node) {
  return find_member(members.voters, node) != nullptr;
}

}  // namespace

Peer* PrimaryBackup::find(model::NodeId id) {
  const auto at = std::ranges::find(leading_.peers, id, &Peer::id);
  return at == leading_.peers.end() ? nullptr : &*at;
}

const Peer* PrimaryBackup::find(model::NodeId id) const {
  const auto at = std::ranges::find(leading_.peers, id, &Peer::id);
  return at == leading_.peers.end() ? nullptr : &*at;
}

// Rebuilds the peers from the known configuration; remaining peers keep their state.
void PrimaryBackup::take_peers() {
  const model::Configuration& members = known_->members;
  leading_.removed.record(leading_.peers, members, leading_.round);
  std::erase_if(leading_.peers, [&members](const Peer& peer) {
    return !is_voter(members, peer.id) && find_member(members.learners, peer.id) == nullptr;
  });
  for (const auto* each : {&members.voters, &members.learners}) {
    for (const model::Member& member : *each) {
      if (member.id == self_ || find(member.id) != nullptr) {
        continue;
      }
      Peer& peer = leading_.peers.emplace_back();
      peer.id = member.id;
      peer.heard = now_;
      peer.stored_at = now_;
      peer.catch_up = CatchUpMark(stable_);
      if (is_chain()) {
        // The previous head may have granted it, and with a lease that has been shortened since.
        watch_.promised_until = std::max(watch_.promised_until, now_ + settings_.lease);
        peer.reads_until = watch_.promised_until;
      }
      peer.log.begin_probe(log_.last().next(), now_);
    }
  }
  std::ranges::sort(leading_.peers, {}, &Peer::id);
  for (Peer& peer : leading_.peers) {
    peer.votes = is_voter(members, peer.id);
    peer.is_in_sync = known_->has_backup(peer.id);
  }
  update_lease();
}

void PrimaryBackup::on(const ChangeMembership& event) {
  if (!leads_) {
    fail_not_primary(event.id);
    return;
  }
  const model::Configuration* target = event.target.get();
  // After an unsafe recovery a shard starts with too few voters, and must grow step by step.
  const auto leaves_too_few = [this](std::size_t voters) {
    return has_mode(model::BackupMode::protection) && voters < known_->members.voters.size() &&
           voters <= model::backups_wanted(known_->rules, voters);
  };
  if (target == nullptr || !is_valid_membership(*target) || !is_voter(*target, self_) ||
      !keeps_identities(known_->members.voters, target->voters) ||
      leaves_too_few(target->voters.size())) {
    fail(event.id, base::ErrorCode::invalid_argument);
  } else if (leading_.change || transfer_.is_under_way()) {
    fail(event.id, base::ErrorCode::membership_pending);
  } else {
    leading_.change = {.id = event.id,
                       .target = event.target,
                       .deadline = now_ + settings_.election_timeout_max * kStalledTimeouts};
    settle_change();
    reconsider();
  }
}

void PrimaryBackup::settle_change() {
  if (!leading_.change) {
    return;
  }
  const Change change = *leading_.change;
  if (asked_ == nullptr && *change.target == known_->members) {
    out_->done.push_back({change.id});
  } else if (now_ < change.deadline) {
    return;
  } else {
    fail(change.id,
         asked_ != nullptr ? base::ErrorCode::unknown_outcome : base::ErrorCode::no_quorum);
  }
  leading_.change.reset();
}

base::Duration PrimaryBackup::silence_duration(const Peer& peer) const {
  return now_ - std::max(peer.heard, leading_.awake_since);
}

// How long the peer has stored none of its missing entries; zero while that is tolerated.
base::Duration PrimaryBackup::stall_duration(const Peer& peer) const {
  const base::Duration stall = now_ - std::max(peer.stored_at, leading_.awake_since);
  return stall > settings_.election_timeout_max * kStalledTimeouts ? stall : base::Duration();
}

// How long the peer's disk has been full. Zero if the local disk is full too, because dropping the
// peer would not help.
base::Duration PrimaryBackup::disk_full_duration(const Peer& peer) const {
  return peer.full_since && !disk_.full ? now_ - *peer.full_since : base::Duration();
}

bool PrimaryBackup::is_absent(const Peer& peer) const {
  return peer.is_unreachable || silence_duration(peer) > settings_.election_timeout_min ||
         stall_duration(peer) > base::Duration();
}

// True if the peer should be replaced or dropped.
bool PrimaryBackup::is_failing(const Peer& peer) const {
  return is_absent(peer) || disk_full_duration(peer) > base::Duration() ||
         (has_mode(model::BackupMode::availability) && may_drop_without_substitute(peer));
}

// True if a failing backup may be dropped even without a replacement.
bool PrimaryBackup::may_drop_without_substitute(const Peer& peer) const {
  if (has_mode(model::BackupMode::availability)) {
    return std::max({silence_duration(peer), stall_duration(peer), disk_full_duration(peer)}) >=
           base::Duration::milliseconds(known_->rules.alone_after_ms);
  }
  return !has_mode(model::BackupMode::protection);
}

// True if the peer has everything that any node may have committed, in this epoch or earlier.
bool PrimaryBackup::has_caught_up(const Peer& peer) const {
  return peer.log.match >= std::max({stable_, leading_.sent_to_tail, leading_.first_of_epoch}) ||
         planted(base::PlantedBug::appointed_counts_at_once);
}

// Under load a peer catches up only if commits wait for it, so they do for a limited time.
void PrimaryBackup::choose_joiners(const model::Configuration& members, std::size_t wanted) {
  const auto can_serve = [&](const Peer& peer) {
    return is_voter(members, peer.id) && !is_failing(peer);
  };
  auto serving = static_cast<std::size_t>(std::ranges::count_if(
      leading_.peers, [&](const Peer& peer) { return peer.is_in_sync && can_serve(peer); }));
  for (Peer& peer : leading_.peers) {
    if (!peer.joining_since) {
      continue;
    }
    const bool is_late =
        !has_caught_up(peer) && now_ - *peer.joining_since > settings_.election_timeout_min;
    if (is_late) {
      peer.joins_again_at = now_ + settings_.election_timeout_max * kStalledTimeouts;
    }
    if (is_late || serving >= wanted || !can_serve(peer)) {
      peer.joining_since.reset();
    } else {
      ++serving;
    }
  }
  for (Peer& peer : leading_.peers) {
    const bool is_near =
        (peer.log.flow == Flow::replicate && peer.catch_up.is_reached_by(peer.log.match)) ||
        planted(base::PlantedBug::appointed_counts_at_once);
    if (serving < wanted && !peer.is_in_sync && !peer.joining_since && is_near && can_serve(peer) &&
        now_ >= peer.joins_again_at) {
      peer.joining_since = now_;
      peer.tail_leases_end =
          std::ranges::max_element(leading_.peers, {}, &Peer::reads_until)->reads_until;
      ++serving;
    }
  }
}

// Remaining backups keep their order and new backups go last: a chain grows at its tail.
std::vector<model::NodeId> PrimaryBackup::next_backups(const model::Configuration& members,
                                                       std::size_t wanted) const {
  std::vector<model::NodeId> next;
  std::ranges::copy_if(known_->backups, std::back_inserter(next),
                       [&members](model::NodeId backup) { return is_voter(members, backup); });
  for (const Peer& peer : leading_.peers) {
    // It may take over, so its promise must outlast the tail leases, even if its lease is shorter.
    const bool honours_tail_leases =
        peer.tail_leases_end <= std::max(now_, peer.lease_stamp + settings_.lease);
    if (peer.joining_since && has_caught_up(peer) && honours_tail_leases) {
      next.push_back(peer.id);
    }
  }
  for (const Peer& peer : leading_.peers) {
    if (peer.is_in_sync && is_failing(peer) &&
        (next.size() > wanted || may_drop_without_substitute(peer))) {
      std::erase(next, peer.id);
    }
  }
  next.resize(std::min(next.size(), wanted));
  return next;
}

// A membership change must not reduce the working backups, or be recorded before its new backups
// have caught up.
bool PrimaryBackup::is_ready_for(const model::Configuration& members,
                                 const std::vector<model::NodeId>& backups) const {
  std::size_t serving = 0;
  for (const Peer& peer : leading_.peers) {
    if (peer.joining_since && !has_caught_up(peer)) {
      return false;
    }
    serving += peer.is_in_sync && !is_failing(peer) ? 1 : 0;
  }
  const std::size_t wanted = model::backups_wanted(known_->rules, members.voters.size());
  // In protection mode an extra voter may mean an extra backup that every commit needs.
  const bool needs_all =
      has_mode(model::BackupMode::protection) && serving >= known_->backups_wanted();
  return backups.size() >= (needs_all ? wanted : std::min(serving, wanted));
}

void PrimaryBackup::reconsider() {
  OSTRAKA_ASSERT(known_ != nullptr, "a primary knows its configuration");
  const model::PrimaryConfig& known = *known_;
  const bool is_short = known.backups.size() < known.backups_wanted() ||
                        std::ranges::any_of(
                            known.backups,
                            [this](model::NodeId backup) {
                              const Peer* peer = find(backup);
                              return peer == nullptr || is_absent(*peer);
                            });
  leading_.lacks_backups = is_short && has_mode(model::BackupMode::protection);
  if (asked_ != nullptr || transfer_.is_under_way()) {
    return;
  }
  // Weaker rules go first, because a membership change may be impossible under the old rules.
  // Stronger rules go last, because they may need the new members.
  const bool weakens = wanted_rules() != known.rules && !wants_stronger_rules();
  // A removed replica detects lost writes from the epoch ends, so they must be final first.
  const bool changes = leading_.change && !weakens && (!acks_before_commit() || is_settled());
  const bool strengthens = wants_stronger_rules() && !changes;
  const model::Configuration& members =
      leading_.change && changes ? *leading_.change->target : known.members;
  const std::size_t wanted =
      std::max(weakens ? 0 : model::backups_wanted(known.rules, members.voters.size()),
               model::backups_wanted(wanted_rules(), members.voters.size()));
  choose_joiners(members, wanted);
  hold_commits(strengthens);
  std::vector<model::NodeId> backups = next_backups(members, wanted);
  const bool adopts = weakens || (strengthens && is_ready_for_stronger_rules(backups));
  const model::Replication& rules = adopts ? wanted_rules() : known.rules;
  const bool owes_ends =
      model::has_mode(rules, model::BackupMode::performance) && known.ends_of != hard_.term;
  if (changes ? !is_ready_for(members, backups)
              : backups == known.backups && !owes_ends && !adopts) {
    return;
  }
  model::PrimaryConfig next = known;
  next.backups = std::move(backups);
  next.members = members;
  next.rules = rules;
  if (owes_ends) {
    next.ends_of = hard_.term;
    next.ends = epoch_ends();
  }
  const bool drops_reader = std::ranges::any_of(leading_.peers, [&](const Peer& peer) {
    return peer.is_in_sync && !next.has_backup(peer.id) && now_ < peer.reads_until;
  });
  if (!drops_reader || planted(base::PlantedBug::appointed_tail_dropped_within_lease)) {
    request_config(std::move(next));
  }
}

// The last index of each epoch, as far back as this log reaches. Older ends come from the previous
// primary, which shares that prefix.
std::vector<model::EpochEnd> PrimaryBackup::epoch_ends() const {
  std::vector<model::EpochEnd> ends;
  model::LogIndex at = leading_.first_of_epoch.prev();
  for (; !at.is_none() && at >= log_.base(); at = log_.last_at_most(at, log_.term_at(at).prev())) {
    ends.push_back({log_.term_at(at), at});
  }
  std::ranges::copy_if(known_->ends, std::back_inserter(ends),
                       [this](const model::EpochEnd& end) { return end.epoch < log_.base_term(); });
  // No end was recorded for the epochs outside performance mode. They lost nothing that was
  // applied, so an upper bound is enough.
  for (model::Term epoch = log_.base_term();
       !acks_before_commit() && epoch > std::max(known_->ends_of, model::Term(1)) &&
       log_.base_term().value() - epoch.value() < model::kEpochEndsMax;) {
    epoch = epoch.prev();
    ends.push_back({epoch, log_.base()});
  }
  std::ranges::sort(ends, {}, &model::EpochEnd::epoch);
  if (ends.size() > model::kEpochEndsMax) {
    ends.erase(ends.begin(), ends.end() - model::kEpochEndsMax);
  }
  return ends;
}

// Until a later serial is known, either the old or the requested configuration may be recorded.
void PrimaryBackup::request_config(model::PrimaryConfig next) {
  ++next.serial;
  for (Peer& peer : leading_.peers) {
    if (next.has_backup(peer.id)) {
      peer.is_in_sync = peer.is_in_sync || !planted(base::PlantedBug::appointed_asked_not_awaited);
      peer.joining_since.reset();
    } else if (planted(base::PlantedBug::appointed_alone_unrecorded)) {
      peer.is_in_sync = false;
    }
  }
  asked_ = std::make_shared<const model::PrimaryConfig>(std::move(next));
  out_->primary_config = asked_;
  update_lease();
}

}  // namespace ostraka::protocol::primary_backup
