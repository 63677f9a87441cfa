#include "cluster/placement/internal/balance.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <tuple>
#include <utility>

namespace ostraka::placement {
namespace {

// Outweighs any gain in balance.
constexpr double kPreferred = 1e9;

double sum_of(const NodeLoad& place) {
  return std::accumulate(place.level.begin(), place.level.end(), 0.0);
}

// Whether `place` exceeds `other` by enough, in any measure, to give something up.
bool has_more(const NodeLoad& place, const NodeLoad& other, double threshold) {
  for (std::size_t i = 0; i < place.level.size(); ++i) {
    if (place.pressure[i] - other.pressure[i] > threshold) {
      return true;
    }
  }
  return false;
}

bool can_lead(const ShardInfo& shard, const NodeLoad& place) {
  const auto replica = std::ranges::find(shard.replicas, place.node->id, &ReplicaInfo::node);
  return replica != shard.replicas.end() && replica->fit;
}

}  // namespace

Balance::Balance(Cluster& cluster, double threshold, std::size_t copies_to_node)
    : cluster_(cluster), threshold_(threshold), donors_(cluster.places().size()) {
  const std::span<NodeLoad> places = cluster.places();
  NodeLoads takers;
  for (NodeLoad& place : places) {
    if (place.accepts_replicas()) {
      takers.push_back(&place);
    }
  }
  std::ranges::sort(
      takers, {}, [](const NodeLoad* place) { return std::pair(sum_of(*place), place->node->id); });
  const std::size_t labels = places.empty() ? 0 : places.front().domains.size();
  std::vector<std::map<std::uint32_t, NodeLoad*>> emptiest(labels);
  for (NodeLoad* place : takers) {
    for (std::size_t label = 1; label < labels; ++label) {
      emptiest[label].emplace(place->domains[label], place);
    }
  }
  for (std::size_t i = 0; i < places.size(); ++i) {
    std::size_t count = 0;
    const auto add = [&](NodeLoad* to) {
      auto& targets = donors_[i].targets;
      if (to != &places[i] && count < kTargets && has_more(places[i], *to, threshold) &&
          std::ranges::find(targets, to) == targets.end()) {
        targets[count++] = to;
      }
    };
    for (std::size_t label = 1; label < labels; ++label) {
      const auto found = emptiest[label].find(places[i].domains[label]);
      if (found != emptiest[label].end()) {
        add(found->second);
      }
    }
    std::ranges::for_each(std::span(takers).first(std::min<std::size_t>(2, takers.size())), add);
    // If all targets are busy, no move can start, so skip the search.
    if (std::ranges::all_of(donors_[i].targets, [copies_to_node](const NodeLoad* to) {
          return to == nullptr || to->incoming_transfers >= copies_to_node;
        })) {
      donors_[i].targets = {};
    }
  }
}

NodeLoad* Balance::better_leader(const ShardInfo& shard, const Policy& policy,
                                 std::span<NodeLoad* const> voters, std::size_t transfers) const {
  const NodeLoad& leader = cluster_.at(shard.leader);
  if (leader.transfers >= transfers) {
    return nullptr;
  }
  const Amounts amounts = leader_amounts(shard);
  NodeLoad* best = nullptr;
  double most = 0;
  for (NodeLoad* place : voters) {
    if (place == &leader || place->transfers >= transfers || !can_lead(shard, *place) ||
        policy.prefers(*place) < policy.prefers(leader)) {
      continue;
    }
    const double bonus = policy.prefers(*place) > policy.prefers(leader) ? kPreferred : 0;
    if (cluster_.gain_upper_bound(leader, *place, amounts, threshold_) + bonus <= most) {
      continue;
    }
    const double gain = cluster_.gain(leader, *place, amounts, threshold_) + bonus;
    if (gain > most) {
      best = place;
      most = gain;
    }
  }
  return best;
}

void Balance::consider(const ShardInfo& shard, std::size_t index, const Policy& policy,
                       std::span<NodeLoad* const> voters) {
  const NodeLoad& leader = cluster_.at(shard.leader);
  for (NodeLoad* from : voters) {
    // The leader would have to transfer leadership first; followers of other shards are enough.
    if (from == &leader && voters.size() > 1) {
      continue;
    }
    Donor& giver = donors_[static_cast<std::size_t>(from - cluster_.places().data())];
    const Amounts amounts = replica_amounts(shard, from == &leader);
    for (const NodeLoad* to : giver.targets) {
      if (to == nullptr) {
        break;
      }
      if (cluster_.gain_upper_bound(*from, *to, amounts, threshold_) <= giver.best.gain) {
        continue;
      }
      const double gain = cluster_.gain(*from, *to, amounts, threshold_);
      if (gain > giver.best.gain && std::ranges::find(voters, to) == voters.end() &&
          !is_worse_there(policy, voters, from, *to)) {
        giver.best = {gain, index, from};
      }
    }
  }
}

bool Balance::is_worse_there(const Policy& policy, std::span<NodeLoad* const> voters,
                             const NodeLoad* from, const NodeLoad& to) const {
  NodeLoads rest(voters.begin(), voters.end());
  std::erase(rest, from);
  return joining(policy, rest, to) > joining(policy, rest, *from);
}

std::vector<Surplus> Balance::surplus() const {
  std::vector<Surplus> all;
  for (const Donor& giver : donors_) {
    if (giver.best.from != nullptr) {
      all.push_back(giver.best);
    }
  }
  std::ranges::sort(all, {}, [](const Surplus& surplus) {
    return std::tuple(-surplus.gain, surplus.shard, surplus.from->node->id);
  });
  return all;
}

}  // namespace ostraka::placement
