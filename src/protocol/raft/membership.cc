// Membership changes (Raft paper section 6: joint consensus; thesis chapter 4: single server).
//
// The newest configuration in the log is in force, committed or not. Invariant: the quorums of
// consecutive configurations intersect, and only one change is pending at a time. If the leader
// fails, its successor either overwrites the uncommitted entry or completes the change.
#include "protocol/core/membership.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/raft/raft.h"

#include <algorithm>
#include <utility>

namespace ostraka::protocol::raft {
bool Raft::is_voter() const {
  const Peer* self = find(self_);
  return self != nullptr && (self->incoming || self->outgoing);
}

std::vector<model::Member> Raft::possible_members() const {
  return protocol::possible_members(log_.configurations(), commit_);
}

bool Raft::may_lead() const { return may_still_vote(log_.configurations(), commit_, self_); }

// True only if it holds in every configuration of this log.
bool Raft::is_sole_voter() const {
  return std::ranges::all_of(log_.configurations(), [this](const ConfigurationAt& at) {
    return protocol::is_sole_voter(*at.configuration, self_);
  });
}

// A sole voter can have had only one other leader: the leader that made it the sole voter. That
// leader is gone if the log has a later term, and never existed if the log has no other
// configuration.
bool Raft::has_led_alone() const {
  const model::LogIndex made = log_.configurations().front().index;
  return is_sole_voter() && (made.is_none() || log_.last_term() > log_.term_at(made));
}

std::optional<base::ErrorCode> Raft::refusal_of(const ChangeMembership& event) const {
  if (!is_leader()) {
    return leader_.is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader;
  }
  const model::Configuration& now = configuration();
  if (event.target == nullptr || !is_valid_membership(*event.target) ||
      !keeps_identities(now.voters, event.target->voters)) {
    return base::ErrorCode::invalid_argument;
  }
  if (!planted(base::PlantedBug::raft_no_config_guard)) {
    if (log_.configuration().index > commit_ || now.is_joint() || parts_.transfer.is_under_way()) {
      return base::ErrorCode::membership_pending;
    }
    // Until it has committed an entry of its own term, a leader might build on a configuration that
    // a rival has already replaced (the bug in thesis 4.1, found after publication).
    if (commit_ < parts_.leading.first_of_term) {
      return base::ErrorCode::busy;
    }
  }
  if (!event.joint && difference(now.voters, event.target->voters) > 1) {
    return base::ErrorCode::invalid_argument;
  }
  return std::nullopt;
}

void Raft::on(const ChangeMembership& event) {
  if (const auto refusal = refusal_of(event)) {
    fail(event.id, *refusal);
    return;
  }
  if (*event.target == configuration()) {
    out_->done.push_back({event.id});
    return;
  }
  parts_.leading.change = event.id;
  auto configuration_of_entry = event.target;
  if (event.joint) {
    auto joint = std::make_shared<model::Configuration>(*event.target);
    joint->voters_outgoing = configuration().voters;
    configuration_of_entry = std::move(joint);
  }
  append_own(EntryKind::configuration, 0, std::move(configuration_of_entry));
}

// Rebuilds the peers from the configuration in force; remaining peers keep their state.
void Raft::adopt_configuration() {
  const model::Configuration& now = configuration();
  parts_.leading.removed.record(peers_, now, parts_.leading.round);
  adopt_members(peers_, now, [this](Peer& peer) {
    peer.heard = now_;
    peer.begin_probe(log_.last().next(), now_);
  });
  scratch_.reserve(2 * peers_.size());
  if (out_ == nullptr) {
    return;
  }
  out_->configuration = log_.configuration().configuration;
  trace(TraceKind::configuration, log_.configuration().index.value(), now.voters.size(),
        now.voters_outgoing.size());
  if (is_leader()) {
    if (Peer* self = find(self_); self != nullptr) {
      self->match = durability_.log.index();
    }
    update_lease();
  } else if (role_ == Role::learner || role_ == Role::follower) {
    role_ = is_voter() ? Role::follower : Role::learner;
  }
}

// Continues or finishes a change after the commit index has risen.
void Raft::continue_change() {
  const ConfigurationAt& newest = log_.configuration();
  if (newest.index > commit_ || commit_ < parts_.leading.first_of_term) {
    return;
  }
  if (newest.configuration->is_joint()) {
    // C_old,new is committed: neither side can decide alone any more, C_new may follow.
    auto target = std::make_shared<model::Configuration>(*newest.configuration);
    target->voters_outgoing.clear();
    append_own(EntryKind::configuration, 0, std::move(target));
    return;
  }
  if (parts_.leading.change) {
    out_->done.push_back({*parts_.leading.change});
    parts_.leading.change.reset();
  }
  if (!is_voter()) {
    leave_as_removed();
  }
}

// Section 6: a removed leader steps down once the new configuration is committed. It announces the
// commit index and hands over to the member with the longest log.
void Raft::leave_as_removed() {
  Peer* best = nullptr;
  for (Peer& peer : peers_) {
    if (peer.incoming && peer.match == log_.last() &&
        (best == nullptr || configuration().is_log_only(best->id))) {
      best = &peer;
    }
  }
  send_heartbeats();
  if (best != nullptr) {
    send_timeout_now(*best);
  }
  become_follower(hard_.term, {});
}

}  // namespace ostraka::protocol::raft
