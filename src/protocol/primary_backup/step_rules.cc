// Changes of the mode and of the number of synchronous backups while the shard serves.
//
// Invariant: recorded rules hold for every write that was acknowledged before, unless an earlier
// failover lost it. Weaker rules are followed only once they are recorded. Stronger rules are
// requested only when their backups have every committed entry, and commits wait for these backups
// from then on. Until the backups are there, the shard serves by its old rules.
#include "base/assert.h"
#include "base/planted_bug.h"
#include "model/wanted_rules.h"
#include "protocol/primary_backup/primary_backup.h"

#include <algorithm>
#include <utility>

namespace ostraka::protocol::primary_backup {

void PrimaryBackup::take_wanted_rules(const model::Replication& wanted) {
  if (leads_ && wanted.kind == known_->rules.kind && wanted != wanted_rules()) {
    leading_.wanted_rules = wanted;
    reconsider();
    proceed();
  }
}

const model::Replication& PrimaryBackup::wanted_rules() const {
  OSTRAKA_ASSERT(known_ != nullptr, "a primary knows its configuration");
  // Without this reference, the static analyzer reports a null `known_` despite the assertion.
  const model::PrimaryConfig& known = *known_;
  return leading_.wanted_rules.has_value() ? *leading_.wanted_rules : known.rules;
}

bool PrimaryBackup::wants_stronger_rules() const {
  return model::is_stronger(wanted_rules(), known_->rules, known_->members.voters.size());
}

// Leaves performance mode step by step, and returns to it if a backup fails meanwhile.
void PrimaryBackup::hold_commits(bool is_preparing) {
  const auto awaited = std::ranges::count_if(leading_.peers, [this](const Peer& peer) {
    return (peer.is_in_sync || peer.joining_since) && !is_failing(peer);
  });
  leading_.holds_commits =
      is_preparing && acks_before_commit() &&
      !planted(base::PlantedBug::appointed_rules_recorded_early) &&
      std::cmp_greater_equal(awaited,
                             model::backups_wanted(wanted_rules(), known_->members.voters.size()));
  if (!acks_before_commit()) {
    return;
  }
  // After a restart, the entries of `second_term` count as acknowledged, and their loss as
  // divergence. That is wrong for entries that are written under the new rules.
  const bool is_drained = leading_.holds_commits && is_settled() && stable_ >= commit_;
  const model::Term early = is_drained ? model::Term() : hard_.term;
  if (std::exchange(hard_.second_term, early) != early) {
    persist_hard_state();
  }
}

bool PrimaryBackup::is_ready_for_stronger_rules(const std::vector<model::NodeId>& backups) const {
  const auto serving = std::ranges::count_if(backups, [this](model::NodeId backup) {
    const Peer* const peer = find(backup);
    return peer != nullptr && !is_failing(*peer);
  });
  const bool is_drained =
      !acks_before_commit() || (hard_.second_term.is_none() && is_hard_state_durable());
  const std::size_t needed = model::backups_wanted(wanted_rules(), known_->members.voters.size());
  return (is_settled() && is_drained && std::cmp_greater_equal(serving, needed)) ||
         planted(base::PlantedBug::appointed_rules_recorded_early);
}

bool PrimaryBackup::commits_early() const {
  return acks_before_commit() && !leading_.holds_commits && stable_ >= leading_.early_after &&
         hard_.second_term == hard_.term && is_hard_state_durable();
}

}  // namespace ostraka::protocol::primary_backup
