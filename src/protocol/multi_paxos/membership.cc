// Reconfiguration with a window alpha (Lamport, Malkhi, Zhou, "Reconfiguring a State Machine",
// 2010). Invariant: each slot has one set of voters. The configuration chosen in slot i decides the
// slots from i + alpha on.
//
// The entry in slot i lists the new voters and, as voters_outgoing, the voters still in force. The
// leader fills the window with no-ops, collects promises from the new voters, and closes the change
// with an entry that lists only them. If the leader fails, its successor continues the change. A
// node that starts from a snapshot between the two entries does not know i, so it requires quorums
// of both sets up to the second entry, which is correct on either side of the boundary.
#include "protocol/core/membership.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "protocol/multi_paxos/internal/quorum_value.h"
#include "protocol/multi_paxos/multi_paxos.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::protocol::multi_paxos {
namespace {

// A node id must fit into a ballot.
bool has_possible_ids(const model::Configuration& target) {
  const auto fits = [](const model::Member& member) {
    return member.id.value() < (1U << kNodeBits);
  };
  return std::ranges::all_of(target.voters, fits) && std::ranges::all_of(target.learners, fits);
}

}  // namespace

bool is_usable(const Tuning& tuning, std::size_t voters) {
  return quorum::is_safe(quorum::flexible(voters, tuning.phase1, tuning.phase2)) &&
         tuning.alpha >= 2 && tuning.alpha <= kSlotsAheadMax / 4;
}

void MultiPaxos::start_from(const Recovered& recovered) {
  auto initial = recovered.snapshot.configuration;
  if (initial == nullptr) {
    initial = std::make_shared<const model::Configuration>();
  }
  chosen_ = {.index = applied_, .exact = false, .configuration = std::move(initial)};
  for (const ConfigurationAt& at : log_.configurations()) {
    if (at.index <= commit_) {
      chosen_ = {.index = at.index, .exact = true, .configuration = at.configuration};
    }
  }
  const std::size_t voters = chosen_.configuration->voters.size();
  OSTRAKA_ASSERT(voters == 0 || is_usable(tuning_, voters), "the quorums do not intersect");
  adopt_configuration();
}

bool MultiPaxos::is_voter() const {
  const Peer* self = find(self_);
  return self != nullptr && (self->incoming || self->outgoing);
}

std::vector<model::Member> MultiPaxos::possible_members() const {
  std::vector<ConfigurationAt> known{{chosen_.index, chosen_.configuration}};
  std::ranges::copy_if(log_.configurations(), std::back_inserter(known),
                       [this](const ConfigurationAt& at) { return at.index > chosen_.index; });
  return protocol::possible_members(known, chosen_.index);
}

// True only if it holds in every known configuration.
bool MultiPaxos::is_sole_voter() const {
  return protocol::is_sole_voter(configuration(), self_) &&
         std::ranges::all_of(log_.configurations(), [this](const ConfigurationAt& at) {
           return at.index <= chosen_.index || protocol::is_sole_voter(*at.configuration, self_);
         });
}

model::LogIndex MultiPaxos::in_force_from() const { return chosen_.index + tuning_.alpha; }

Electorate MultiPaxos::electorate_of(model::LogIndex slot) const {
  const std::uint64_t alpha =
      planted(base::PlantedBug::paxos_configuration_at_once) ? 1 : tuning_.alpha;
  if (!chosen_.configuration->is_joint() || slot >= chosen_.index + alpha) {
    return Electorate::incoming;
  }
  if (chosen_.exact) {
    return Electorate::outgoing;
  }
  // A closing entry lies after the window, even if it is never chosen.
  const bool is_after_window =
      std::ranges::any_of(log_.configurations(), [this, slot](const ConfigurationAt& at) {
        return at.index > chosen_.index && at.index <= slot && !at.configuration->is_joint() &&
               at.configuration->voters == configuration().voters;
      });
  return is_after_window ? Electorate::incoming : Electorate::both;
}

// The voters that could elect another leader, for this slot or a later slot.
Electorate MultiPaxos::electorate_now() const {
  return electorate_of(commit_.next()) == Electorate::incoming ? Electorate::incoming
                                                               : Electorate::both;
}

std::size_t MultiPaxos::needed(bool outgoing, Phase phase) const {
  const std::size_t voters = outgoing ? chosen_.configuration->voters_outgoing.size()
                                      : chosen_.configuration->voters.size();
  const quorum::Flexible sizes = quorum::flexible(voters, tuning_.phase1, tuning_.phase2);
  if (!quorum::is_safe(sizes)) {
    return std::max<std::size_t>(voters, 1);  // no voters: a quorum is never reached
  }
  return phase == Phase::one ? sizes.phase1 : sizes.phase2;
}

// True if a quorum of the new voters has everything up to the configuration entry. The first slots
// that they accept as voters then imply that it is chosen (MultiPaxos::known_chosen).
bool MultiPaxos::are_ready() const {
  return !chosen_.configuration->is_joint() ||
         quorum_value(Electorate::incoming, Phase::two, [this](const Peer& peer) {
           return (peer.id == self_ ? durable_upto() : peer.match).value();
         }) >= chosen_.index.value();
}

// True if a quorum of the slot's voters has sent complete reports.
bool MultiPaxos::has_promises(model::LogIndex slot) const {
  return quorum_value(electorate_of(slot), Phase::one,
                      [](const Peer& peer) { return std::uint64_t{peer.promised ? 1U : 0U}; }) != 0;
}

quorum::Outcome MultiPaxos::outcome_of(Electorate electorate) const {
  bool won = true;
  for (const bool outgoing : {false, true}) {
    if (electorate == (outgoing ? Electorate::incoming : Electorate::outgoing)) {
      continue;
    }
    quorum::Tally tally;
    for (const Peer& peer : peers_) {
      if (outgoing ? peer.outgoing : peer.incoming) {
        ++tally.voters;
        tally.granted += peer.answer == Answer::granted ? 1 : 0;
        tally.refused += peer.answer == Answer::refused ? 1 : 0;
      }
    }
    const quorum::Outcome each = quorum::outcome(tally, needed(outgoing, Phase::one));
    if (each == quorum::Outcome::lost) {
      return each;
    }
    won = won && each == quorum::Outcome::won;
  }
  return won ? quorum::Outcome::won : quorum::Outcome::pending;
}

// An accepted configuration that may be chosen after the newest chosen configuration.
const ConfigurationAt* MultiPaxos::open_change() const {
  const std::vector<ConfigurationAt>& known = log_.configurations();
  return !known.empty() && known.back().index > commit_ ? &known.back() : nullptr;
}

// The oldest change of voters that is not closed, whether it is chosen or only accepted.
const model::Configuration* MultiPaxos::next_change() const {
  if (chosen_.configuration->is_joint()) {
    return chosen_.configuration.get();
  }
  for (const ConfigurationAt& at : log_.configurations()) {
    if (at.index > commit_ && at.configuration->is_joint()) {
      return at.configuration.get();
    }
  }
  return nullptr;
}

// The change may have finished long ago, and its voters may have deleted their replicas since. A
// leader elected by the old voters alone would refill those replicas, get their promises, and
// choose other values for decided slots. Voters that are not peers yet cannot be asked.
bool MultiPaxos::next_voters_have_promised() const {
  const model::Configuration* change = next_change();
  if (change == nullptr) {
    return true;
  }
  const auto promised = std::ranges::count_if(change->voters, [this](const model::Member& voter) {
    const Peer* peer = find(voter.id);
    return peer == nullptr || peer->promised;
  });
  return static_cast<std::size_t>(promised) >=
         quorum::flexible(change->voters.size(), tuning_.phase1, tuning_.phase2).phase1;
}

bool MultiPaxos::has_open_change() const {
  return chosen_.configuration->is_joint() || open_change() != nullptr;
}

std::optional<base::ErrorCode> MultiPaxos::refusal_of(const ChangeMembership& event) const {
  if (!is_leader()) {
    return leader_.is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader;
  }
  const model::Configuration& now = configuration();
  if (event.target == nullptr || !is_valid_membership(*event.target) ||
      !has_possible_ids(*event.target) || !keeps_identities(now.voters, event.target->voters) ||
      !is_usable(tuning_, event.target->voters.size())) {
    return base::ErrorCode::invalid_argument;
  }
  if (has_open_change() || parts_.transfer.is_under_way()) {
    return base::ErrorCode::membership_pending;
  }
  if (parts_.leading.proposed < parts_.leading.inherited ||
      !may_propose(parts_.leading.proposed.next())) {
    return base::ErrorCode::busy;
  }
  if (!event.joint && difference(now.voters, event.target->voters) > 1) {
    return base::ErrorCode::invalid_argument;
  }
  return std::nullopt;
}

void MultiPaxos::on(const ChangeMembership& event) {
  if (const auto refusal = refusal_of(event)) {
    fail(event.id, *refusal);
    return;
  }
  const model::Configuration& now = configuration();
  if (*event.target == now) {
    out_->done.push_back({event.id});
    return;
  }
  parts_.leading.change = event.id;
  auto next = std::make_shared<model::Configuration>(*event.target);
  if (difference(now.voters, next->voters) != 0) {
    next->voters_outgoing = now.voters;
  }
  propose_own(EntryKind::configuration, 0, std::move(next));
  extend();
}

// Rebuilds the peers from the newest chosen configuration; remaining peers keep their state.
void MultiPaxos::adopt_configuration() {
  const model::Configuration& now = configuration();
  parts_.leading.removed.record(peers_, now, parts_.leading.round);
  adopt_members(peers_, now, [this](Peer& peer) {
    peer.heard = now_;
    peer.report_next = commit_.next();
    peer.promised = is_leader() && peer.id == self_;
    begin_probe(peer, commit_.next());
  });
  scratch_.reserve(peers_.size());
  if (out_ == nullptr) {
    return;
  }
  out_->configuration = chosen_.configuration;
  trace(TraceKind::configuration, chosen_.index.value(), now.voters.size(),
        now.voters_outgoing.size());
  if (is_leader()) {
    update_lease();
  } else if (role_ == Role::learner || role_ == Role::follower) {
    role_ = is_voter() ? Role::follower : Role::learner;
  }
}

// Adopts the configurations in the newly chosen slots after `before`.
void MultiPaxos::adopt_chosen(model::LogIndex before) {
  bool changed = false;
  for (const ConfigurationAt& at : log_.configurations()) {
    if (at.index > before && at.index <= commit_) {
      chosen_ = {.index = at.index, .exact = true, .configuration = at.configuration};
      changed = true;
    }
  }
  if (changed) {
    persist_hard_state();
    adopt_configuration();
  } else if (configuration().is_joint()) {
    persist_hard_state();  // a restart must not make this node depend on the old voters again
  }
  if (is_leader() && changed) {
    repeat_prepares();
  }
  if (is_leader()) {
    continue_change();
  }
}

// A change takes effect only once the window is full, so the leader pads it with no-ops.
void MultiPaxos::fill_window() {
  const ConfigurationAt* open = open_change();
  const bool opened = open != nullptr && open->configuration->is_joint();
  if (!opened && !chosen_.configuration->is_joint()) {
    return;
  }
  Leading& leading = parts_.leading;
  if (leading.proposed < leading.inherited) {
    return;
  }
  const model::LogIndex end = opened ? open->index + tuning_.alpha : in_force_from();
  while (leading.proposed.next() < end && may_propose(leading.proposed.next())) {
    put_at_own_ballot({leading.proposed.next(), hard_.term, EntryKind::noop, 0}, nullptr);
  }
  // Closes the change with an entry without the old voters. It waits until all earlier slots are
  // chosen, so that a node which accepts the entry can be elected without the old voters.
  if (open == nullptr && commit_.next() >= end && commit_ == leading.proposed &&
      may_propose(leading.proposed.next())) {
    auto target = std::make_shared<model::Configuration>(configuration());
    target->voters_outgoing.clear();
    put_at_own_ballot({leading.proposed.next(), hard_.term, EntryKind::configuration, 0},
                      std::move(target));
  }
}

// Finishes a change on the leader.
void MultiPaxos::continue_change() {
  if (chosen_.configuration->is_joint()) {
    return;
  }
  if (parts_.leading.change && open_change() == nullptr) {
    out_->done.push_back({*parts_.leading.change});
    parts_.leading.change.reset();
  }
  if (!is_voter() && commit_ >= parts_.leading.inherited) {
    leave_as_removed();
  }
}

// A removed leader steps down once the new configuration is in force. It announces the chosen
// prefix and hands over to the member with the longest log.
void MultiPaxos::leave_as_removed() {
  Peer* best = nullptr;
  for (Peer& peer : peers_) {
    if (peer.incoming && peer.match == parts_.leading.proposed && best == nullptr) {
      best = &peer;
    }
  }
  if (best == nullptr) {
    return;  // no member could take over
  }
  send_heartbeats();
  send_timeout_now(*best);
  become_follower({});
}

}  // namespace ostraka::protocol::multi_paxos
