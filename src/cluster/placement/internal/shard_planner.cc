#include "cluster/placement/internal/shard_planner.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

namespace ostraka::placement {
namespace {

// A node with higher CPU use gets replicas only if there is no alternative.
constexpr double kBusy = 0.9;
// A new replica is dropped again only if its node exceeds all others by this fraction of its fair
// share. Otherwise two similar nodes would pass the replica back and forth.
constexpr double kNewReplicaHysteresis = 0.1;

// Replicas with a later value are removed first. Draining replicas still vote.
enum class Fate : std::uint8_t { sound, draining, silent, lost };

Fate fate_of(const NodeLoad& place, bool caught_up) {
  if (place.node->declared_dead) {
    return Fate::lost;
  }
  if (!place.node->alive || !caught_up) {
    return Fate::silent;
  }
  return place.is_vacated() ? Fate::draining : Fate::sound;
}

std::string name_of(const NodeLoad& place) {
  return "node " + std::to_string(place.node->id.value());
}

NodeLoads without(const NodeLoads& places, const NodeLoad* out) {
  NodeLoads rest = places;
  std::erase(rest, out);
  return rest;
}

}  // namespace

void ShardPlanner::select_shard(const ShardInfo& shard, Policy& policy, const ShardInfo* partner) {
  shard_ = &shard;
  policy_ = &policy;
  partner_ = partner;
  leader_ = &cluster_.at(shard.leader);
  slots_.clear();
  voters_.clear();
  for (const bool voter : {true, false}) {
    for (const ReplicaInfo& replica : shard.replicas) {
      if (replica.voter == voter) {
        slots_.push_back({&cluster_.at(replica.node), voter, replica.caught_up, replica.fit});
      }
    }
  }
  for (const ReplicaSlot& slot : slots_) {
    if (slot.voter) {
      voters_.push_back(slot.place);
    }
  }
}

Verdict ShardPlanner::verdict() {
  Verdict verdict;
  if (leader_->is_vacated()) {
    if (const NodeLoad* to = leader_successor(slots_); to != nullptr) {
      verdict.step = step(StepKind::transfer, to->node->id, name_of(*leader_) + " is drained");
      return verdict;
    }
  }
  const std::size_t wanted = voters_wanted();
  if (is_interrupted(wanted)) {
    evaluate_replicas(wanted, verdict);
    return verdict;
  }
  verdict.step = change_to(next_voters(wanted));
  if (verdict.step) {
    return verdict;
  }
  if (const ReplicaSlot* useless = useless_learner(wanted); useless != nullptr) {
    verdict.step = step(StepKind::remove_learner, useless->place->node->id,
                        "the shard is fully replicated without it");
    // Otherwise its node would seem too full, and another shard would get a useless learner.
    cluster_.take(*useless->place, replica_amounts(*shard_, false));
    return verdict;
  }
  evaluate_replicas(wanted, verdict);
  return verdict;
}

std::optional<Verdict> ShardPlanner::verdict_on(const ReplicaMove& move) {
  NodeLoad& from = cluster_.at(move.from);
  NodeLoad& to = cluster_.at(move.to);
  const bool others_are_sound = std::ranges::all_of(slots_, [&from](const ReplicaSlot& slot) {
    return !slot.voter || slot.place == &from ||
           fate_of(*slot.place, slot.caught_up) < Fate::silent;
  });
  const auto votes = [this](const NodeLoad& place) {
    return std::ranges::find(voters_, &place) != voters_.end();
  };
  if (!others_are_sound || voters_.size() != voters_wanted() || !to.accepts_replicas() ||
      policy_->excludes(to) || !votes(from) || votes(to)) {
    return std::nullopt;
  }
  Verdict verdict;
  std::vector<ReplicaSlot> next;
  bool comes = false;
  for (const ReplicaSlot& slot : slots_) {
    if (!slot.voter && slot.place != &to) {
      verdict.step = step(StepKind::remove_learner, slot.place->node->id,
                          "an operator requested a replica on " + name_of(to));
      return verdict;
    }
    comes = comes || !slot.voter;
    if (slot.place != &from && (slot.voter || slot.is_ready())) {
      next.push_back(slot);
    }
  }
  if (!comes) {
    verdict.copy = Urgency::misplaced;
  } else if (next.size() == voters_.size()) {
    verdict.step = change_to(next);
  } else {
    cluster_.take(from, replica_amounts(*shard_, &from == leader_));  // counts as done
  }
  return verdict;
}

// If nodes are missing, the shard keeps its current count, because a dead voter that cannot be
// replaced may come back. A removed voter cannot, and only raises the quorum: five voters become
// three when fewer than five members are left. The only even number under consensus is two: it is
// as durable and as available as three with an absent voter, and one would leave a single disk.
std::size_t ShardPlanner::voters_wanted() const {
  constexpr std::size_t kRedundantMin = 3;
  // A voter on a node that should have none keeps its vote until it can be replaced.
  const auto is_unwanted = [this](const NodeLoad* place) {
    return place->is_witness || policy_->excludes(*place);
  };
  const std::size_t members =
      policy_->members + static_cast<std::size_t>(std::ranges::count_if(voters_, is_unwanted));
  const std::size_t now = members >= kRedundantMin && members < voters_.size()
                              ? voters_of(members, *policy_->keyspace)
                              : voters_.size();
  if (now >= policy_->voters) {
    return policy_->voters;
  }
  const auto drained = static_cast<std::size_t>(std::ranges::count_if(
      voters_, [&](const NodeLoad* place) { return place->node->draining || is_unwanted(place); }));
  const std::size_t possible = std::min(policy_->voters, policy_->staying + drained);
  if (std::max(possible, now) == 2 && (now == 2 || members >= kRedundantMin)) {
    return 2;
  }
  return voters_of(std::max(possible, now), *policy_->keyspace);
}

std::size_t ShardPlanner::staying() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(voters_, [](const NodeLoad* place) { return place->stays(); }));
}

// Chooses the next voters from the current voters and the learners that have caught up.
std::vector<ShardPlanner::ReplicaSlot> ShardPlanner::next_voters(std::size_t wanted) const {
  std::vector<ReplicaSlot> next;
  std::ranges::copy_if(slots_, std::back_inserter(next),
                       [](const ReplicaSlot& slot) { return slot.voter || slot.is_ready(); });
  const std::size_t ready = next.size() - voters_.size();
  if (next.size() < wanted) {
    // More learners are coming, but a lost or leaving voter is replaced as soon as possible.
    wanted = ready > 0 && voters_.size() - staying() >= ready ? voters_.size() : next.size();
    if (wanted > voters_.size() && (voters_.size() > 1 || can_expect_more_than(next))) {
      next.resize(voters_.size());
    }
  }
  if (planted(base::PlantedBug::placement_remove_first) && slots_.size() > voters_.size()) {
    --wanted;
  }
  std::vector<ReplicaSlot> best = best_of(next, wanted);
  if (voters_.size() == 1 || std::ranges::any_of(best, &ReplicaSlot::voter)) {
    return best;
  }
  // Only a voter can receive leadership. So the shard first shrinks to some of its voters, or keeps
  // its leader until a learner votes.
  if (wanted < voters_.size()) {
    next.resize(voters_.size());
    return best_of(std::move(next), wanted);
  }
  best[worst_of(best)] = *std::ranges::find(slots_, leader_, &ReplicaSlot::place);
  return best;
}

// Whether a further node is getting a replica, or could get one now.
bool ShardPlanner::can_expect_more_than(const std::vector<ReplicaSlot>& slots) const {
  return std::ranges::any_of(cluster_.places(), [&](const NodeLoad& place) {
    return place.accepts_replicas() && !policy_->excludes(place) &&
           std::ranges::count(slots, &place, &ReplicaSlot::place) == 0 &&
           (std::ranges::count(slots_, &place, &ReplicaSlot::place) > 0 ||
            !place.is_full(shard_->disk_bytes()));
  });
}

std::vector<ShardPlanner::ReplicaSlot> ShardPlanner::best_of(std::vector<ReplicaSlot> slots,
                                                             std::size_t count) const {
  while (slots.size() > count) {
    slots.erase(slots.begin() + static_cast<std::ptrdiff_t>(worst_of(slots)));
  }
  return slots;
}

// No replica has to leave, and a voter is silent, perhaps only for a restart. A balancing move then
// waits, or the silent voter would be the one removed.
bool ShardPlanner::is_interrupted(std::size_t wanted) const {
  return voters_.size() == wanted && staying() == wanted &&
         std::ranges::any_of(slots_, [](const ReplicaSlot& slot) {
           return slot.voter && fate_of(*slot.place, slot.caught_up) == Fate::silent;
         });
}

// Removal order: lost, silent, draining; then the replica whose removal leaves the best placement;
// the leader last, unless it is the only voter; otherwise the replica on the fullest node.
std::size_t ShardPlanner::worst_of(const std::vector<ReplicaSlot>& slots) const {
  using Rank = std::tuple<Fate, Misplacement, bool, double>;
  const bool is_alone = voters_.size() == 1;
  NodeLoads all;
  std::ranges::transform(slots, std::back_inserter(all), &ReplicaSlot::place);
  std::size_t worst = 0;
  Rank most{};
  for (std::size_t i = 0; i < slots.size(); ++i) {
    const NodeLoad& place = *slots[i].place;
    const double full = fullness(slots[i]);
    const Rank rank{fate_of(place, slots[i].caught_up), -score(without(all, &place)),
                    is_alone || &place != leader_,
                    slots[i].voter ? full : full - kNewReplicaHysteresis};
    if (i == 0 || rank > most) {
      worst = i;
      most = rank;
    }
  }
  return worst;
}

// The relief to its node if the replica left. A learner beside a single voter would take over its
// leadership.
double ShardPlanner::fullness(const ReplicaSlot& slot) const {
  const bool is_alone = voters_.size() == 1;
  if (slot.voter || !is_alone) {
    return cluster_.relief(*slot.place, replica_amounts(*shard_, is_alone));
  }
  cluster_.add(*slot.place, leader_amounts(*shard_));
  const double full = cluster_.relief(*slot.place, replica_amounts(*shard_, true));
  cluster_.take(*slot.place, leader_amounts(*shard_));
  return full;
}

// Another voter that can lead now: on a preferred node, or else on the node with fewest leaders.
NodeLoad* ShardPlanner::leader_successor(const std::vector<ReplicaSlot>& slots) const {
  NodeLoad* best = nullptr;
  const auto rank = [this](const NodeLoad& place) {
    return std::pair(!policy_->prefers(place), cluster_.burden(place, leader_amounts(*shard_)));
  };
  for (const ReplicaSlot& slot : slots) {
    if (slot.voter && slot.fit && slot.is_ready() && slot.place != leader_ &&
        (best == nullptr || rank(*slot.place) < rank(*best))) {
      best = slot.place;
    }
  }
  return best;
}

// None if `next` are already the voters, or would have no quorum.
std::optional<Step> ShardPlanner::change_to(const std::vector<ReplicaSlot>& next) const {
  const auto is_in = [&next](const NodeLoad* place) {
    return std::ranges::find(next, place, &ReplicaSlot::place) != next.end();
  };
  std::string reason;
  for (const ReplicaSlot& slot : next) {
    reason += slot.voter ? "" : (reason.empty() ? "" : ", ") + name_of(*slot.place) + " enters";
  }
  for (const NodeLoad* place : voters_) {
    reason += is_in(place) ? "" : (reason.empty() ? "" : ", ") + name_of(*place) + " leaves";
  }
  const auto sound =
      static_cast<std::size_t>(std::ranges::count_if(next, [](const ReplicaSlot& slot) {
        return fate_of(*slot.place, slot.caught_up) < Fate::silent;
      }));
  if (reason.empty() || sound <= next.size() / 2) {
    return std::nullopt;
  }
  if (!is_in(leader_) && voters_.size() > 1) {
    const NodeLoad* to = leader_successor(next);
    return to == nullptr ? std::nullopt
                         : std::optional(step(StepKind::transfer, to->node->id,
                                              name_of(*leader_) + " will leave the shard"));
  }
  Step change = step(StepKind::change_voters, {}, std::move(reason));
  for (const ReplicaSlot& slot : next) {
    change.voters.push_back(slot.place->node->id);
  }
  std::ranges::sort(change.voters);
  return change;
}

// A learner whose node is gone, or that the shard no longer needs.
const ShardPlanner::ReplicaSlot* ShardPlanner::useless_learner(std::size_t wanted) const {
  const ReplicaSlot* spare = nullptr;
  std::size_t spares = 0;
  for (const ReplicaSlot& slot : slots_) {
    if (slot.voter) {
      continue;
    }
    if (!slot.place->stays() || slot.place->node->away) {
      return &slot;
    }
    ++spares;
    if (spare == nullptr || slot.is_ready() || !slot.place->node->alive) {
      spare = &slot;
    }
  }
  // A learner that has caught up but was not chosen, or a second learner: one is enough.
  const bool is_whole = voters_.size() == wanted && staying() == wanted;
  if (!is_whole || spare == nullptr || (spares == 1 && !spare->is_ready())) {
    return nullptr;
  }
  // A chosen learner waits if the leader must leave and no voter is fit to follow it. Otherwise the
  // next plan would copy the shard again.
  const std::vector<ReplicaSlot> next = next_voters(wanted);
  const bool is_chosen = std::ranges::count(next, spare->place, &ReplicaSlot::place) > 0;
  return spares == 1 && is_chosen ? nullptr : spare;
}

void ShardPlanner::evaluate_replicas(std::size_t wanted, Verdict& verdict) {
  std::size_t sound = 0;
  std::size_t lost = 0;
  std::size_t coming = 0;
  std::vector<ReplicaSlot> all;
  for (const ReplicaSlot& slot : slots_) {
    const Fate fate = fate_of(*slot.place, slot.caught_up);
    sound += slot.voter && fate == Fate::sound ? 1 : 0;
    lost += slot.voter && fate == Fate::lost ? 1 : 0;
    coming += !slot.voter && slot.place->accepts_replicas() ? 1 : 0;
    if (slot.voter || slot.place->accepts_replicas()) {
      all.push_back(slot);
    }
  }
  if (staying() + coming < wanted) {
    const bool is_last = sound <= voters_.size() / 2 + 1;
    verdict.copy = lost > 0                  ? (is_last ? Urgency::last_majority : Urgency::lost)
                   : voters_.size() < wanted ? Urgency::fewer
                                             : Urgency::draining;
  } else if (coming > 0) {
    verdict.moving = all.size() > wanted;
    if (verdict.moving) {
      count_as_done(std::move(all));
    }
  } else {
    verdict.stable = sound == wanted && voters_.size() == wanted;
    if (verdict.stable && (follows_partner() || !shard_->replicas_in_cooldown) && is_misplaced()) {
      verdict.copy = Urgency::misplaced;
    }
  }
}

void ShardPlanner::count_as_done(std::vector<ReplicaSlot> slots) {
  // Otherwise the learner itself would be expected to leave, and the move would be planned again.
  for (ReplicaSlot& slot : slots) {
    slot.caught_up = slot.caught_up || !slot.voter;
  }
  NodeLoad* leaves = slots[worst_of(slots)].place;
  cluster_.take(*leaves, replica_amounts(*shard_, leaves == leader_));
  if (leaves == leader_) {
    cluster_.add(*slots.back().place, leader_amounts(*shard_));
    leaves->has_unsure_leaders = slots.back().place->has_unsure_leaders = true;
  }
}

// An operator's merge overrides an earlier move and the spread: the merged shard has the left
// neighbour's placement in any case.
bool ShardPlanner::follows_partner() const { return partner_ != nullptr && shard_->joins; }

bool ShardPlanner::is_misplaced() {
  return score(voters_) > (follows_partner() ? 0 : cluster_.lowest_misplacement(*policy_));
}

Misplacement ShardPlanner::score(const NodeLoads& replicas) const {
  Misplacement sum = follows_partner() ? 0 : misplacement(*policy_, replicas);
  for (const NodeLoad* copy : replicas) {
    sum += outside_partner(*copy);
  }
  return sum;
}

Misplacement ShardPlanner::outside_partner(const NodeLoad& place) const {
  return partner_ != nullptr && std::ranges::find(partner_->replicas, place.node->id,
                                                  &ReplicaInfo::node) == partner_->replicas.end()
             ? 1
             : 0;
}

NodeLoad* ShardPlanner::node_for_new_replica(Urgency urgency, const Limits& limits) {
  std::vector<Base> bases;
  Misplacement below = std::numeric_limits<Misplacement>::max();
  if (urgency == Urgency::misplaced) {
    below = score(voters_);
    for (const NodeLoad* leaves : voters_) {
      const NodeLoads rest = without(voters_, leaves);
      bases.push_back({rest, score(rest)});
    }
  } else {
    NodeLoads there;
    for (const ReplicaSlot& slot : slots_) {
      if (slot.voter ? slot.place->stays() : slot.place->accepts_replicas()) {
        there.push_back(slot.place);
      }
    }
    bases.push_back({there, score(there)});
  }
  return find_node(bases, below, limits, /*patient=*/false);
}

NodeLoad* ShardPlanner::replacement_node(const NodeLoad& from, const Limits& limits) {
  const NodeLoads rest = without(voters_, &from);
  return find_node({{rest, score(rest)}}, score(voters_) + 1, limits, /*patient=*/true);
}

// Among the nodes that best fit one of the bases, the emptiest that can start a copy. A worse fit
// is not chosen just because a better one is busy, since the replica would have to move again. When
// balancing, a fuller node is not chosen either.
NodeLoad* ShardPlanner::find_node(const std::vector<Base>& bases, Misplacement below,
                                  const Limits& limits, bool patient) const {
  NodeLoad* best = nullptr;
  Misplacement least = below;
  double emptiest = 0;
  const Amounts amounts = replica_amounts(*shard_, false);
  for (NodeLoad& place : cluster_.places()) {
    if (!place.accepts_replicas() || policy_->excludes(place) ||
        std::ranges::find(slots_, &place, &ReplicaSlot::place) != slots_.end()) {
      continue;
    }
    Misplacement fit = below;
    for (const Base& base : bases) {
      const Misplacement added = follows_partner() ? 0 : joining(*policy_, base.replicas, place);
      fit = std::min(fit, base.score + added + outside_partner(place));
    }
    if (fit >= below || fit > least || place.is_full(shard_->disk_bytes())) {
      continue;
    }
    if (fit < least) {
      least = fit;
      best = nullptr;
      emptiest = std::numeric_limits<double>::max();
    }
    const double full = cluster_.burden(place, amounts) + (place.node->cpu > kBusy ? 1'000 : 0);
    const bool is_busy = place.incoming_transfers >= limits.copies_to_node;
    if (full < emptiest && (patient || !is_busy)) {
      best = is_busy ? nullptr : &place;
      emptiest = full;
    }
  }
  return best;
}

std::string ShardPlanner::reason_of(Urgency urgency) const {
  const auto which = [this](bool NodeInfo::* mark) {
    const auto found =
        std::ranges::find_if(voters_, [mark](const NodeLoad* place) { return place->node->*mark; });
    return found == voters_.end() ? std::string("a node") : name_of(**found);
  };
  switch (urgency) {
    case Urgency::last_majority:
    case Urgency::lost:
      return which(&NodeInfo::declared_dead) + " is lost";
    case Urgency::fewer:
      return std::to_string(policy_->voters) + " replicas are wanted";
    case Urgency::draining:
      return which(&NodeInfo::draining) + " is drained";
    case Urgency::misplaced:
      return partner_ != nullptr ? "to be merged with its neighbour" : "for a better spread";
  }
  return {};
}

Step ShardPlanner::step(StepKind kind, model::NodeId node, std::string reason) const {
  Step step;
  step.kind = kind;
  step.shard = shard_->id;
  step.configuration = shard_->configuration;
  step.node = node;
  step.reason = std::move(reason);
  return step;
}

}  // namespace ostraka::placement
