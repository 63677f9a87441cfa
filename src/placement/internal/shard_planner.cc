#include "placement/internal/shard_planner.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

namespace ostraka::placement {
namespace {

// A node whose processors are busier gets copies only when there is no other.
constexpr double kBusy = 0.9;
// A copy that was just made goes again only when its node is fuller than any other by so much of
// what is due to it: else two nodes that are nearly alike would take turns.
constexpr double kNewCopyStays = 0.1;

// The later, the sooner a copy goes. Drained copies still vote.
enum class Fate : std::uint8_t { sound, draining, silent, lost };

Fate fate_of(const Place& place, bool caught_up) {
  if (place.node->given_up) {
    return Fate::lost;
  }
  if (!place.node->alive || !caught_up) {
    return Fate::silent;
  }
  return place.node->draining ? Fate::draining : Fate::sound;
}

std::string name_of(const Place& place) { return "node " + std::to_string(place.node->id.value()); }

Places without(const Places& places, const Place* out) {
  Places rest = places;
  std::erase(rest, out);
  return rest;
}

}  // namespace

void Judge::look_at(const ShardPicture& shard, Policy& policy, const ShardPicture* partner) {
  shard_ = &shard;
  policy_ = &policy;
  partner_ = partner;
  leader_ = &cluster_.at(shard.leader);
  seats_.clear();
  voters_.clear();
  for (const bool voter : {true, false}) {
    for (const ReplicaPicture& replica : shard.replicas) {
      if (replica.voter == voter) {
        seats_.push_back({&cluster_.at(replica.node), voter, replica.caught_up, replica.fit});
      }
    }
  }
  for (const Seat& seat : seats_) {
    if (seat.voter) {
      voters_.push_back(seat.place);
    }
  }
}

Verdict Judge::verdict() {
  Verdict verdict;
  if (leader_->node->draining) {
    if (const Place* to = heir(seats_); to != nullptr) {
      verdict.step = step(StepKind::transfer, to->node->id, name_of(*leader_) + " is drained");
      return verdict;
    }
  }
  const std::size_t wanted = voters_wanted();
  if (is_interrupted(wanted)) {
    judge_copies(wanted, verdict);
    return verdict;
  }
  verdict.step = change_to(next_voters(wanted));
  if (verdict.step) {
    return verdict;
  }
  if (const Seat* useless = useless_learner(wanted); useless != nullptr) {
    verdict.step =
        step(StepKind::remove_learner, useless->place->node->id, "the shard is whole without it");
    return verdict;
  }
  judge_copies(wanted, verdict);
  return verdict;
}

std::optional<Verdict> Judge::verdict_on(const CopyMove& move) {
  Place& from = cluster_.at(move.from);
  Place& to = cluster_.at(move.to);
  const bool others_are_sound = std::ranges::all_of(seats_, [&from](const Seat& seat) {
    return !seat.voter || seat.place == &from ||
           fate_of(*seat.place, seat.caught_up) < Fate::silent;
  });
  const auto votes = [this](const Place& place) {
    return std::ranges::find(voters_, &place) != voters_.end();
  };
  if (!others_are_sound || voters_.size() != voters_wanted() || !to.takes() || !votes(from) ||
      votes(to)) {
    return std::nullopt;
  }
  Verdict verdict;
  std::vector<Seat> next;
  bool comes = false;
  for (const Seat& seat : seats_) {
    if (!seat.voter && seat.place != &to) {
      verdict.step = step(StepKind::remove_learner, seat.place->node->id,
                          "an operator wants the copy on " + name_of(to));
      return verdict;
    }
    comes = comes || !seat.voter;
    if (seat.place != &from && (seat.voter || seat.is_ready())) {
      next.push_back(seat);
    }
  }
  if (!comes) {
    verdict.copy = Urgency::misplaced;
  } else if (next.size() == voters_.size()) {
    verdict.step = change_to(next);
  } else {
    cluster_.take(from, copy_of(*shard_, &from == leader_));  // counts as done
  }
  return verdict;
}

// Under consensus never an even number. Where nodes are missing, the shard keeps as many as it has:
// a dead voter that nobody replaces may come back. A removed voter cannot, and only raises the
// quorum: five voters become three when the cluster has fewer than five members left.
std::size_t Judge::voters_wanted() const {
  constexpr std::size_t kRedundantMin = 3;
  const std::size_t members = cluster_.places().size();
  const std::size_t now = members >= kRedundantMin && members < voters_.size()
                              ? voters_of(members, *policy_->keyspace)
                              : voters_.size();
  if (now >= policy_->voters) {
    return policy_->voters;
  }
  const auto drained = static_cast<std::size_t>(
      std::ranges::count_if(voters_, [](const Place* place) { return place->node->draining; }));
  const std::size_t possible = std::min(policy_->voters, cluster_.staying() + drained);
  return voters_of(std::max(possible, now), *policy_->keyspace);
}

std::size_t Judge::staying() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(voters_, [](const Place* place) { return place->stays(); }));
}

// The voters as they shall be, out of those that there are and learners that have caught up.
std::vector<Judge::Seat> Judge::next_voters(std::size_t wanted) const {
  std::vector<Seat> next;
  std::ranges::copy_if(seats_, std::back_inserter(next),
                       [](const Seat& seat) { return seat.voter || seat.is_ready(); });
  const std::size_t ready = next.size() - voters_.size();
  if (next.size() < wanted) {
    // More are on their way; but who is lost or leaves is replaced as soon as that is possible.
    wanted = ready > 0 && voters_.size() - staying() >= ready ? voters_.size() : next.size();
    if (wanted > voters_.size()) {
      next.resize(voters_.size());
    }
  }
  if (planted(base::PlantedBug::placement_remove_first) && seats_.size() > voters_.size()) {
    --wanted;
  }
  std::vector<Seat> best = best_of(next, wanted);
  // Leadership goes only to a voter, so a shard first shrinks to some of those, and then moves.
  if (wanted < voters_.size() && std::ranges::none_of(best, &Seat::voter)) {
    next.resize(voters_.size());
    return best_of(std::move(next), wanted);
  }
  return best;
}

std::vector<Judge::Seat> Judge::best_of(std::vector<Seat> seats, std::size_t count) const {
  while (seats.size() > count) {
    seats.erase(seats.begin() + static_cast<std::ptrdiff_t>(worst_of(seats)));
  }
  return seats;
}

// Nobody has to go, and a voter is silent, maybe for the seconds of a restart. A copy that was
// begun for the sake of evenness waits, or that voter would be the one to leave.
bool Judge::is_interrupted(std::size_t wanted) const {
  return voters_.size() == wanted && staying() == wanted &&
         std::ranges::any_of(seats_, [](const Seat& seat) {
           return seat.voter && fate_of(*seat.place, seat.caught_up) == Fate::silent;
         });
}

// Who can go first: the lost, the silent, the drained; then whoever leaves the others in a better
// place; the leader last, unless it is alone; else whose node is the fullest.
std::size_t Judge::worst_of(const std::vector<Seat>& seats) const {
  using Rank = std::tuple<Fate, Misplacement, bool, double>;
  const bool is_alone = voters_.size() == 1;
  Places all;
  std::ranges::transform(seats, std::back_inserter(all), &Seat::place);
  std::size_t worst = 0;
  Rank most{};
  for (std::size_t i = 0; i < seats.size(); ++i) {
    const Place& place = *seats[i].place;
    const double full = fullness(seats[i]);
    const Rank rank{fate_of(place, seats[i].caught_up), -score(without(all, &place)),
                    is_alone || &place != leader_, seats[i].voter ? full : full - kNewCopyStays};
    if (i == 0 || rank > most) {
      worst = i;
      most = rank;
    }
  }
  return worst;
}

// What its node would be rid of. A learner beside a single voter would lead in its place.
double Judge::fullness(const Seat& seat) const {
  const bool is_alone = voters_.size() == 1;
  if (seat.voter || !is_alone) {
    return cluster_.relief(*seat.place, copy_of(*shard_, is_alone));
  }
  cluster_.add(*seat.place, lead_of(*shard_));
  const double full = cluster_.relief(*seat.place, copy_of(*shard_, true));
  cluster_.take(*seat.place, lead_of(*shard_));
  return full;
}

// Another voter that can lead now: where leaders are preferred, else where the fewest are.
Place* Judge::heir(const std::vector<Seat>& seats) const {
  Place* best = nullptr;
  const auto rank = [this](const Place& place) {
    return std::pair(!policy_->prefers(place), cluster_.burden(place, lead_of(*shard_)));
  };
  for (const Seat& seat : seats) {
    if (seat.voter && seat.fit && seat.is_ready() && seat.place != leader_ &&
        (best == nullptr || rank(*seat.place) < rank(*best))) {
      best = seat.place;
    }
  }
  return best;
}

// Nothing when `next` are the voters already, or could not decide.
std::optional<Step> Judge::change_to(const std::vector<Seat>& next) const {
  const auto is_in = [&next](const Place* place) {
    return std::ranges::find(next, place, &Seat::place) != next.end();
  };
  std::string reason;
  for (const Seat& seat : next) {
    reason += seat.voter ? "" : (reason.empty() ? "" : ", ") + name_of(*seat.place) + " enters";
  }
  for (const Place* place : voters_) {
    reason += is_in(place) ? "" : (reason.empty() ? "" : ", ") + name_of(*place) + " leaves";
  }
  const auto sound = static_cast<std::size_t>(std::ranges::count_if(
      next, [](const Seat& seat) { return fate_of(*seat.place, seat.caught_up) < Fate::silent; }));
  if (reason.empty() || sound <= next.size() / 2) {
    return std::nullopt;
  }
  if (!is_in(leader_) && voters_.size() > 1) {
    const Place* to = heir(next);
    return to == nullptr ? std::nullopt
                         : std::optional(step(StepKind::transfer, to->node->id,
                                              name_of(*leader_) + " will leave the shard"));
  }
  Step change = step(StepKind::change_voters, {}, std::move(reason));
  for (const Seat& seat : next) {
    change.voters.push_back(seat.place->node->id);
  }
  std::ranges::sort(change.voters);
  return change;
}

// One whose node is gone, or that nobody waits for any more.
const Judge::Seat* Judge::useless_learner(std::size_t wanted) const {
  const Seat* spare = nullptr;
  std::size_t spares = 0;
  for (const Seat& seat : seats_) {
    if (seat.voter) {
      continue;
    }
    if (!seat.place->stays() || seat.place->node->away) {
      return &seat;
    }
    ++spares;
    if (spare == nullptr || seat.is_ready() || !seat.place->node->alive) {
      spare = &seat;
    }
  }
  // One that has caught up and was not chosen, or a second one: the shard needs no two of them.
  const bool is_whole = voters_.size() == wanted && staying() == wanted;
  return is_whole && spare != nullptr && (spares > 1 || spare->is_ready()) ? spare : nullptr;
}

void Judge::judge_copies(std::size_t wanted, Verdict& verdict) {
  std::size_t sound = 0;
  std::size_t lost = 0;
  std::size_t coming = 0;
  std::vector<Seat> all;
  for (const Seat& seat : seats_) {
    const Fate fate = fate_of(*seat.place, seat.caught_up);
    sound += seat.voter && fate == Fate::sound ? 1 : 0;
    lost += seat.voter && fate == Fate::lost ? 1 : 0;
    coming += !seat.voter && seat.place->takes() ? 1 : 0;
    if (seat.voter || seat.place->takes()) {
      all.push_back(seat);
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
    verdict.calm = sound == wanted && voters_.size() == wanted;
    if (verdict.calm && (follows_partner() || !shard_->copies_rest) && is_misplaced()) {
      verdict.copy = Urgency::misplaced;
    }
  }
}

void Judge::count_as_done(std::vector<Seat> seats) {
  // Else the learner itself would be expected to leave, and the move would be planned again.
  for (Seat& seat : seats) {
    seat.caught_up = seat.caught_up || !seat.voter;
  }
  Place* leaves = seats[worst_of(seats)].place;
  cluster_.take(*leaves, copy_of(*shard_, leaves == leader_));
  if (leaves == leader_) {
    cluster_.add(*seats.back().place, lead_of(*shard_));
  }
}

// An operator's merge overrides an earlier move and the spread: the merged shard has the left
// neighbour's placement in any case.
bool Judge::follows_partner() const { return partner_ != nullptr && shard_->joins; }

bool Judge::is_misplaced() {
  return score(voters_) > (follows_partner() ? 0 : cluster_.lowest_misplacement(*policy_));
}

Misplacement Judge::score(const Places& copies) const {
  Misplacement sum = follows_partner() ? 0 : misplacement(*policy_, copies);
  for (const Place* copy : copies) {
    sum += outside_partner(*copy);
  }
  return sum;
}

Misplacement Judge::outside_partner(const Place& place) const {
  return partner_ != nullptr && std::ranges::find(partner_->replicas, place.node->id,
                                                  &ReplicaPicture::node) == partner_->replicas.end()
             ? 1
             : 0;
}

Place* Judge::place_for_copy(Urgency urgency, const Limits& limits) {
  std::vector<Base> bases;
  Misplacement below = std::numeric_limits<Misplacement>::max();
  if (urgency == Urgency::misplaced) {
    below = score(voters_);
    for (const Place* leaves : voters_) {
      const Places rest = without(voters_, leaves);
      bases.push_back({rest, score(rest)});
    }
  } else {
    Places there;
    for (const Seat& seat : seats_) {
      if (seat.voter ? seat.place->stays() : seat.place->takes()) {
        there.push_back(seat.place);
      }
    }
    bases.push_back({there, score(there)});
  }
  return find_place(bases, below, limits, /*patient=*/false);
}

Place* Judge::place_instead_of(const Place& from, const Limits& limits) {
  const Places rest = without(voters_, &from);
  return find_place({{rest, score(rest)}}, score(voters_) + 1, limits, /*patient=*/true);
}

// Of the places that fit best into one of the bases, the emptiest that can begin a copy. A worse
// place is not taken because a better one is busy: the copy would have to move again. For the sake
// of evenness, nor is a fuller one.
Place* Judge::find_place(const std::vector<Base>& bases, Misplacement below, const Limits& limits,
                         bool patient) const {
  Place* best = nullptr;
  Misplacement least = below;
  double emptiest = 0;
  const Amounts amounts = copy_of(*shard_, false);
  for (Place& place : cluster_.places()) {
    if (!place.takes() || std::ranges::find(seats_, &place, &Seat::place) != seats_.end()) {
      continue;
    }
    Misplacement fit = below;
    for (const Base& base : bases) {
      const Misplacement added = follows_partner() ? 0 : joining(*policy_, base.copies, place);
      fit = std::min(fit, base.score + added + outside_partner(place));
    }
    if (fit >= below || fit > least || place.is_full(shard_->bytes)) {
      continue;
    }
    if (fit < least) {
      least = fit;
      best = nullptr;
      emptiest = std::numeric_limits<double>::max();
    }
    const double full =
        cluster_.burden(place, amounts) + (place.node->processor > kBusy ? 1'000 : 0);
    const bool is_busy = place.copies_to >= limits.copies_to_node;
    if (full < emptiest && (patient || !is_busy)) {
      best = is_busy ? nullptr : &place;
      emptiest = full;
    }
  }
  return best;
}

std::string Judge::reason_of(Urgency urgency) const {
  const auto which = [this](bool NodePicture::* mark) {
    const auto found =
        std::ranges::find_if(voters_, [mark](const Place* place) { return place->node->*mark; });
    return found == voters_.end() ? std::string("a node") : name_of(**found);
  };
  switch (urgency) {
    case Urgency::last_majority:
    case Urgency::lost:
      return which(&NodePicture::given_up) + " is lost";
    case Urgency::fewer:
      return std::to_string(policy_->voters) + " replicas are wanted";
    case Urgency::draining:
      return which(&NodePicture::draining) + " is drained";
    case Urgency::misplaced:
      return partner_ != nullptr ? "to be merged with its neighbour" : "for a better spread";
  }
  return {};
}

Step Judge::step(StepKind kind, model::NodeId node, std::string reason) const {
  Step step;
  step.kind = kind;
  step.shard = shard_->id;
  step.configuration = shard_->configuration;
  step.node = node;
  step.reason = std::move(reason);
  return step;
}

}  // namespace ostraka::placement
