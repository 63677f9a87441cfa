#include "cluster/membership/voter_plan.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

using VoterCandidates = std::vector<VoterCandidate>;

constexpr std::size_t kVotersLeast = 3;
constexpr std::size_t kVotersMost = 5;

std::size_t count_voters(const VoterCandidates& members, MemberHealth at_least) {
  return static_cast<std::size_t>(std::ranges::count_if(
      members, [at_least](const auto& each) { return each.votes && each.health >= at_least; }));
}

// Lost voters do not count: they are about to be replaced.
std::size_t voters_in_zone(const VoterCandidates& members, const std::string& zone) {
  return static_cast<std::size_t>(std::ranges::count_if(members, [&zone](const auto& each) {
    return each.votes && each.health != MemberHealth::lost && !zone.empty() && each.zone == zone;
  }));
}

// The eligible learner whose zone has the fewest voters, preferably one with a known zone; null
// when there is none.
VoterCandidate* best_learner(VoterCandidates& members, MemberHealth at_least) {
  const auto rank = [&members](const VoterCandidate& learner) {
    return std::pair(voters_in_zone(members, learner.zone), learner.zone.empty());
  };
  VoterCandidate* best = nullptr;
  for (VoterCandidate& each : members) {
    if (!each.votes && !each.is_draining && each.health >= at_least &&
        (best == nullptr || rank(each) < rank(*best))) {
      best = &each;
    }
  }
  return best;
}

VoterChange replace_lost_voter(VoterCandidates members) {
  const auto lost = std::ranges::find_if(
      members, [](const auto& each) { return each.votes && each.health == MemberHealth::lost; });
  const VoterCandidate* learner = best_learner(members, MemberHealth::steady);
  if (lost == members.end() || learner == nullptr) {
    return {};
  }
  return {.promoted = {learner->id}, .demoted = lost->id, .reason = "a voter is lost"};
}

// All or nothing: two voters would be less available than one.
VoterChange complete_voters(VoterCandidates members) {
  std::size_t voters = count_voters(members, MemberHealth::lost);
  const std::size_t wanted = voters <= kVotersLeast ? kVotersLeast : kVotersMost;
  VoterChange change{.reason = fmt::format("the cluster needs {} voters", wanted)};
  for (; voters < wanted; ++voters) {
    VoterCandidate* learner = best_learner(members, MemberHealth::steady);
    if (learner == nullptr) {
      return {};
    }
    learner->votes = true;
    change.promoted.push_back(learner->id);
  }
  return change;
}

// Only a strict improvement is made, so voters never move back and forth.
VoterChange spread_voters(VoterCandidates members) {
  const VoterCandidate* learner = best_learner(members, MemberHealth::steady);
  if (learner == nullptr || learner->zone.empty() ||
      count_voters(members, MemberHealth::steady) != count_voters(members, MemberHealth::lost)) {
    return {};
  }
  VoterChange change;
  std::size_t most = voters_in_zone(members, learner->zone) + 1;
  for (const VoterCandidate& voter : members) {
    const std::size_t crowd = voters_in_zone(members, voter.zone);
    if (voter.votes && !voter.must_stay && crowd > most) {
      most = crowd;
      change = {.promoted = {learner->id},
                .demoted = voter.id,
                .reason = fmt::format("zone {} has {} voters", voter.zone, crowd)};
    }
  }
  return change;
}

bool should_lead(const VoterCandidate& member) {
  return member.is_preferred && !member.is_witness && !member.is_draining;
}

// Only a voter can lead. The swap must not worsen the spread, or spread_voters() would undo it.
VoterChange seat_preferred_leader(VoterCandidates members) {
  const auto learner = std::ranges::find_if(members, [](const VoterCandidate& each) {
    return should_lead(each) && each.health == MemberHealth::steady;
  });
  if (learner == members.end() ||
      std::ranges::any_of(members,
                          [](const auto& each) { return each.votes && should_lead(each); }) ||
      count_voters(members, MemberHealth::steady) != count_voters(members, MemberHealth::lost)) {
    return {};
  }
  const auto voter = std::ranges::find_if(members, [&](const VoterCandidate& each) {
    return each.votes && !each.must_stay && !each.is_witness &&
           (each.zone.empty() || each.zone == learner->zone ||
            voters_in_zone(members, each.zone) > voters_in_zone(members, learner->zone));
  });
  if (voter == members.end()) {
    return {};
  }
  return {
      .promoted = {learner->id}, .demoted = voter->id, .reason = "no voter is a preferred leader"};
}

void move_member(model::NodeId node, std::vector<model::Member>& from,
                 std::vector<model::Member>& to) {
  const auto member = std::ranges::find(from, node, &model::Member::id);
  OSTRAKA_ASSERT(member != from.end(), "a member's role changes from its current role");
  to.insert(std::ranges::lower_bound(to, node, {}, &model::Member::id), *member);
  from.erase(member);
}

}  // namespace

VoterChange plan_voters(const VoterCandidates& members) {
  // A change that cannot be committed would block the operator's own changes.
  if (count_voters(members, MemberHealth::ready) <= count_voters(members, MemberHealth::lost) / 2) {
    return {};
  }
  for (const auto rule :
       {replace_lost_voter, complete_voters, spread_voters, seat_preferred_leader}) {
    if (VoterChange change = rule(members); !change.promoted.empty()) {
      return change;
    }
  }
  return {};
}

model::NodeId plan_leader(const VoterCandidates& members) {
  const auto leader = std::ranges::find(members, true, &VoterCandidate::leads);
  if (leader == members.end() || should_lead(*leader)) {
    return {};
  }
  model::NodeId instead_of_witness;
  for (const VoterCandidate& voter : members) {
    if (voter.votes && should_lead(voter) && voter.health == MemberHealth::steady) {
      return voter.id;
    }
    if (voter.votes && !voter.is_witness && voter.health >= MemberHealth::ready) {
      instead_of_witness = voter.id;
    }
  }
  return leader->is_witness ? instead_of_witness : model::NodeId();
}

model::NodeId successor_of_voter(VoterCandidates members, model::NodeId removed) {
  const auto leaving = std::ranges::find(members, removed, &VoterCandidate::id);
  if (leaving == members.end() || !leaving->votes ||
      count_voters(members, MemberHealth::lost) != kVotersLeast) {
    return {};
  }
  members.erase(leaving);
  const VoterCandidate* learner = best_learner(members, MemberHealth::ready);
  return learner == nullptr ? model::NodeId() : learner->id;
}

std::shared_ptr<const model::Configuration> with_change(const model::Configuration& now,
                                                        const VoterChange& change) {
  OSTRAKA_ASSERT(!now.is_joint(), "one change at a time");
  auto target = std::make_shared<model::Configuration>(now);
  for (const model::NodeId node : change.promoted) {
    move_member(node, target->learners, target->voters);
  }
  if (!change.demoted.is_none()) {
    move_member(change.demoted, target->voters, target->learners);
  }
  return target;
}

std::string voter_warning(std::size_t members, std::size_t voters, std::size_t reachable_voters) {
  if (members > 1 && voters < kVotersLeast) {
    return fmt::format("databases 0 to 15 have only {} {}, and the loss of one stops them: {}",
                       voters, voters == 1 ? "voter" : "voters",
                       members < kVotersLeast
                           ? "add nodes until there are three"
                           : "promote learners until there are three ('ostraka node list')");
  }
  if (reachable_voters < voters && reachable_voters == voters / 2 + 1) {
    return fmt::format(
        "only {} of the {} voters of databases 0 to 15 answer, and the loss of another one stops "
        "them",
        reachable_voters, voters);
  }
  return {};
}

}  // namespace ostraka::cluster
