#include "base/replica_choice.h"

#include "base/assert.h"

#include <algorithm>

namespace ostraka::base {

namespace {

// The weight of the newest sample in the moving average of the latency.
constexpr double kNewer = 0.1;
// The latency estimate of a replica that is passed over decays by this factor. Otherwise a replica
// that was slow once would never be chosen again.
constexpr double kForgiven = 0.99;

// The finalizer of SplitMix64: each input bit flips about half of the output bits.
std::uint64_t mix(std::uint64_t value) {
  value = (value ^ (value >> 30U)) * 0xbf58'476d'1ce4'e5b9U;
  value = (value ^ (value >> 27U)) * 0x94d0'49bb'1331'11ebU;
  return value ^ (value >> 31U);
}

}  // namespace

void ReplicaChoice::set_replicas(std::span<const ReplicaWeight> replicas) {
  std::vector<Replica> now;
  bool has_weight = false;
  for (const ReplicaWeight& given : replicas) {
    has_weight = has_weight || given.weight > 0;
  }
  for (const ReplicaWeight& given : replicas) {
    if (has_weight && given.weight == 0) {
      continue;
    }
    const auto known = std::ranges::find(replicas_, given.id, &Replica::id);
    Replica& replica = now.emplace_back();
    replica.id = given.id;
    replica.weight = std::max<std::int64_t>(given.weight, 1);
    replica.in_flight = known == replicas_.end() ? 0 : known->in_flight;
    replica.latency_ns = known == replicas_.end() ? 0 : known->latency_ns;
  }
  std::ranges::sort(now, {}, &Replica::id);
  replicas_ = std::move(now);
}

std::optional<std::uint32_t> ReplicaChoice::choose(std::uint64_t source) {
  if (replicas_.empty()) {
    return std::nullopt;
  }
  const std::size_t chosen = next(source);
  turn_ = chosen + 1;
  ++replicas_[chosen].in_flight;
  return replicas_[chosen].id;
}

void ReplicaChoice::done(std::uint32_t id, Duration latency) {
  const auto replica = std::ranges::find(replicas_, id, &Replica::id);
  if (replica == replicas_.end() || replica->in_flight == 0) {
    return;
  }
  --replica->in_flight;
  // Peak EWMA: the estimate rises immediately and falls gradually.
  const auto now = static_cast<double>(latency.as_nanoseconds());
  const double before = replica->latency_ns;
  replica->latency_ns = now > before ? now : before + (now - before) * kNewer;
}

std::size_t ReplicaChoice::next(std::uint64_t source) {
  switch (policy_) {
    case ChoicePolicy::round_robin:
      return turn_ % replicas_.size();
    case ChoicePolicy::weighted_round_robin:
      return next_by_weight();
    case ChoicePolicy::random:
      return static_cast<std::size_t>(prng_.below(replicas_.size()));
    case ChoicePolicy::least_connections:
      return next_by_load(/*weighted=*/false);
    case ChoicePolicy::weighted_least_connections:
      return next_by_load(/*weighted=*/true);
    case ChoicePolicy::source_hash:
      return next_by_source(source);
    case ChoicePolicy::two_by_latency:
      return next_by_latency();
  }
  OSTRAKA_UNREACHABLE("unknown replica selection policy");
}

// Smooth weighted round-robin: every replica gains its weight in credit, and the chosen replica
// pays the total. A heavy replica is chosen often, but not in long runs.
std::size_t ReplicaChoice::next_by_weight() {
  std::int64_t total = 0;
  for (Replica& replica : replicas_) {
    replica.credit += replica.weight;
    total += replica.weight;
  }
  const auto richest = std::ranges::max_element(replicas_, {}, &Replica::credit);
  richest->credit -= total;
  return static_cast<std::size_t>(richest - replicas_.begin());
}

// Ties are broken round-robin, so that the first node does not serve all requests of an idle
// cluster.
std::size_t ReplicaChoice::next_by_load(bool weighted) const {
  std::size_t best = turn_ % replicas_.size();
  for (std::size_t i = 1; i < replicas_.size(); ++i) {
    const std::size_t at = (turn_ + i) % replicas_.size();
    const Replica& one = replicas_[at];
    const Replica& least = replicas_[best];
    const std::int64_t load = one.in_flight * (weighted ? least.weight : 1);
    const std::int64_t least_load = least.in_flight * (weighted ? one.weight : 1);
    best = load < least_load ? at : best;
  }
  return best;
}

// Rendezvous hashing: the replica with the highest hash for this source wins. Removing a replica
// moves only its own sources.
std::size_t ReplicaChoice::next_by_source(std::uint64_t source) const {
  const auto number = [source](const Replica& replica) {
    return mix(mix(source) ^ (std::uint64_t{replica.id} << 32U));
  };
  const auto highest = std::ranges::max_element(replicas_, {}, number);
  return static_cast<std::size_t>(highest - replicas_.begin());
}

// Power of two choices. Always choosing the fastest replica would send it every request until its
// first reply arrives; comparing two random replicas spreads the load.
std::size_t ReplicaChoice::next_by_latency() {
  const std::size_t size = replicas_.size();
  const auto first = static_cast<std::size_t>(prng_.below(size));
  if (size == 1) {
    return first;
  }
  const std::size_t second = (first + 1 + static_cast<std::size_t>(prng_.below(size - 1))) % size;
  const auto wait = [this](std::size_t at) {
    return replicas_[at].latency_ns * static_cast<double>(replicas_[at].in_flight + 1);
  };
  const std::size_t best = wait(second) < wait(first) ? second : first;
  replicas_[best == first ? second : first].latency_ns *= kForgiven;
  return best;
}

}  // namespace ostraka::base
