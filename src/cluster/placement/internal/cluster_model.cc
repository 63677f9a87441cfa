#include "cluster/placement/internal/cluster_model.h"

#include "model/replication_descriptor.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace ostraka::placement {
namespace {

// From the worst to the least: each outweighs all that a shard can collect of the later ones.
constexpr Misplacement kInReadZone = 100'000'000;
constexpr Misplacement kSameHost = 2'000'000;
constexpr Misplacement kOverZoneCount = 100'000;
constexpr Misplacement kSameLabel = 1'000;
constexpr Misplacement kLeadsElsewhere = 100;

constexpr const char* kHost = "host";

// Below this many operations per second per unit of capacity, the cluster is idle and load causes
// no moves.
constexpr double kIdleLoad = 100;

// Load fluctuates. A move that only passes a surplus of leaders to another node must pay off even
// if both nodes' loads are off by this fraction, or the surplus would circulate forever. Applying
// the margin to every move would leave a new node 15 % short of its share.
constexpr double kLoadMargin = 0.05;
constexpr std::size_t kLeaders = 1;  // in Amounts
constexpr std::size_t kLoad = 2;

// Node identifiers are small (model/ids.h).
constexpr std::uint32_t kNodeIdMax = 65'535;

// The cost is half the squared deviation from the fair share, plus a steeper term: with squares
// alone, a node with 12 % too much load and 8 % too few replicas would be stable. Beyond kFar it
// grows slowly again, or a node with one shard too hot for any node would lose all its others.
constexpr double kSteep = 300;
constexpr double kFar = 0.2;

double unevenness(double level) {
  const double off = std::abs(level - 1);
  const double near = std::min(off, kFar);
  const double square = near * near;
  const double beyond = off - near;
  return square / 2 + kSteep * square * square / 4 +
         beyond * (near + kSteep * near * square + beyond / 2);
}

// The derivative of that cost.
double slope(double level) {
  const double off = std::abs(level - 1);
  const double near = std::min(off, kFar);
  return std::copysign(off + kSteep * near * near * near, level - 1);
}

double capacity_of(const NodeInfo& node) {
  // Clamped so that all sums stay finite, whatever a node reports.
  return node.capacity > 0 ? std::clamp(node.capacity, 0.01, 1e6) : 1;
}

// Each further replica costs more, so the replicas of a lost zone are spread over the others.
Misplacement zone_excess(const Policy& policy, std::size_t label,
                         std::span<NodeLoad* const> replicas, const NodeLoad& more) {
  const std::uint32_t zone = more.domains[label];
  const auto count = policy.zone_counts.find(zone);
  const std::size_t wanted = count == policy.zone_counts.end() ? 0 : count->second;
  const auto there = static_cast<std::size_t>(std::ranges::count(
      replicas, zone, [label](const NodeLoad* copy) { return copy->domains[label]; }));
  return there < wanted ? 0 : kOverZoneCount * static_cast<Misplacement>(there - wanted + 1);
}

}  // namespace

bool NodeLoad::is_full(std::uint64_t more) const {
  const double size = static_cast<double>(node->disk_used) + static_cast<double>(node->disk_free);
  const double used = static_cast<double>(node->disk_used) + static_cast<double>(incoming_bytes) +
                      static_cast<double>(more);
  return used > kDiskFull * size && size > 0;
}

bool Policy::prefers(const NodeLoad& place) const {
  return leading.empty() || std::ranges::binary_search(leading, &place);
}

std::size_t voters_of(std::size_t count, const model::KeyspaceRecord& keyspace) {
  if (model::descriptor_of(keyspace.replication).has_external_configuration ||
      has_log_zones(keyspace)) {
    return std::min<std::size_t>(count, 5);
  }
  return count >= 5 ? 5 : count >= 3 ? 3 : count > 0;
}

std::size_t placed_voters_of(const model::KeyspaceRecord& keyspace,
                             std::span<const NodeInfo> nodes) {
  std::size_t voters = model::voter_count_of(keyspace);
  for (const auto& [zone, wanted] : keyspace.log_replicas) {
    // The static analyzer takes a captured structured binding for an uninitialized value.
    const auto keeps_logs = [&name = zone](const NodeInfo& node) {
      return node.keeps_logs() && model::zone_in(node.labels) == name;
    };
    if (is_log_zone(keyspace, zone)) {
      const auto usable = static_cast<std::size_t>(std::ranges::count_if(nodes, keeps_logs));
      voters -= std::min<std::size_t>(wanted, usable);
    }
  }
  return voters;
}

Misplacement joining(const Policy& policy, std::span<NodeLoad* const> replicas,
                     const NodeLoad& more) {
  Misplacement sum = policy.excludes(more) ? kInReadZone : 0;
  if (policy.zone_label.has_value()) {
    sum += zone_excess(policy, *policy.zone_label, replicas, more);
  }
  for (const NodeLoad* copy : replicas) {
    for (const std::size_t label : policy.labels) {
      if (copy->domains[label] == more.domains[label]) {
        sum += label == 0 ? kSameHost : kSameLabel;
      }
    }
  }
  const auto preferred = [&policy](const NodeLoad* copy) { return policy.prefers(*copy); };
  if (!policy.leading.empty() && preferred(&more) && std::ranges::none_of(replicas, preferred)) {
    sum -= kLeadsElsewhere;
  }
  return sum;
}

Misplacement misplacement(const Policy& policy, std::span<NodeLoad* const> replicas) {
  Misplacement sum = policy.leading.empty() ? 0 : kLeadsElsewhere;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    sum += joining(policy, replicas.first(i), *replicas[i]);
  }
  return sum;
}

Cluster::Cluster(const ClusterInfo& cluster_info, const model::KeyspaceRecord* extra)
    : cluster_info_(cluster_info) {
  find_removed();
  add_nodes();
  add_domains(kHost);
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    add_labels(keyspace);
  }
  if (extra != nullptr) {
    add_labels(*extra);
  }
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    if (extra == nullptr || keyspace.id != extra->id) {
      add_policy(keyspace);
    }
  }
  if (extra != nullptr) {
    add_policy(*extra);
  }
  std::ranges::sort(policies_, {}, [](const Policy& policy) { return policy.keyspace->id; });
  add_up();
}

void Cluster::find_removed() {
  std::vector<bool> is_known(kNodeIdMax + 1);
  const auto is_new = [&is_known](model::NodeId node) {
    if (node.value() > kNodeIdMax || is_known[node.value()]) {
      return false;
    }
    is_known[node.value()] = true;
    return true;
  };
  for (const NodeInfo& node : cluster_info_.nodes) {
    is_new(node.id);
  }
  removed_.push_back({.id = {}, .alive = false, .declared_dead = true});
  for (const ShardInfo& shard : cluster_info_.shards) {
    for (const ReplicaInfo& replica : shard.replicas) {
      if (is_new(replica.node)) {
        removed_.push_back({.id = replica.node, .alive = false, .declared_dead = true});
      }
    }
  }
}

void Cluster::add_nodes() {
  places_.resize(removed_.size() + cluster_info_.nodes.size());
  for (std::size_t i = 0; i < places_.size(); ++i) {
    NodeLoad& place = places_[i];
    place.node = i < removed_.size() ? &removed_[i] : &cluster_info_.nodes[i - removed_.size()];
    place.capacity = capacity_of(*place.node);
    place.is_witness = model::is_witness(place.node->labels);
    staying_ += place.stays() ? 1 : 0;
    if (const std::uint32_t id = place.node->id.value(); id <= kNodeIdMax) {
      index_.resize(std::max<std::size_t>(index_.size(), id + 1));
      index_[id] = static_cast<std::uint32_t>(i);
    }
  }
}

void Cluster::add_labels(const model::KeyspaceRecord& keyspace) {
  std::vector<std::string> used = keyspace.spread;
  if (!keyspace.zone_replicas.empty()) {
    used.emplace_back(model::kZoneLabel);
  }
  for (const std::string& label : used) {
    if (std::ranges::find(labels_, label) == labels_.end()) {
      add_domains(label);
    }
  }
}

// A node without the label gets its own domain, because nothing shows that it shares one.
void Cluster::add_domains(const std::string& label) {
  labels_.push_back(label);
  std::map<std::string, std::uint32_t> numbers;
  for (std::uint32_t i = 0; i < places_.size(); ++i) {
    const auto value = places_[i].node->labels.find(label);
    places_[i].domains.push_back(value == places_[i].node->labels.end()
                                     ? i
                                     : numbers.emplace(value->second, i).first->second);
  }
}

void Cluster::add_policy(const model::KeyspaceRecord& keyspace) {
  const std::size_t placed = placed_voters_of(keyspace, cluster_info_.nodes);
  Policy policy{.keyspace = &keyspace,
                .voters = voters_of(std::max<std::size_t>(placed, 1), keyspace)};
  policy.labels.push_back(0);
  for (const std::string& label : keyspace.spread) {
    const auto found =
        static_cast<std::size_t>(std::ranges::find(labels_, label) - labels_.begin());
    if (std::ranges::find(policy.labels, found) == policy.labels.end()) {
      policy.labels.push_back(found);
    }
  }
  add_zones(policy);
  if (!keyspace.prefer_leader.empty()) {
    for (const NodeLoad& place : places()) {
      if (place.stays() && !policy.excludes(place) &&
          model::has_label(place.node->labels, keyspace.prefer_leader)) {
        policy.leading.push_back(&place);
      }
    }
  }
  policies_.push_back(std::move(policy));
}

void Cluster::add_zones(Policy& policy) {
  const model::KeyspaceRecord& keyspace = *policy.keyspace;
  const auto label =
      static_cast<std::size_t>(std::ranges::find(labels_, model::kZoneLabel) - labels_.begin());
  if (!keyspace.zone_replicas.empty()) {
    policy.zone_label = label;
    std::erase(policy.labels, label);  // the counts replace the spread over zones
  }
  const bool has_zones =
      !keyspace.zone_replicas.empty() || !keyspace.read_replicas.empty() || has_log_zones(keyspace);
  for (const NodeLoad& place : places()) {
    const std::string zone = has_zones ? model::zone_in(place.node->labels) : std::string();
    if (is_excluded_zone(keyspace, zone)) {
      policy.excluded.push_back(&place);
      continue;
    }
    policy.members += place.is_witness ? 0 : 1;
    policy.staying += place.stays() ? 1 : 0;
    if (const auto count = keyspace.zone_replicas.find(zone);
        count != keyspace.zone_replicas.end()) {
      policy.zone_counts[place.domains[label]] = count->second;
    }
  }
}

void Cluster::add_up() {
  Amounts sum = {};
  for (const ShardInfo& shard : cluster_info_.shards) {
    for (const ReplicaInfo& replica : shard.replicas) {
      NodeLoad& place = at(replica.node);
      const Amounts amounts = replica_amounts(shard, replica.node == shard.leader);
      for (std::size_t i = 0; i < sum.size(); ++i) {
        place.level[i] += amounts[i];
        sum[i] += amounts[i];
      }
      if (!replica.caught_up && !replica.voter && place.accepts_replicas()) {
        ++replica_copies_;
        ++place.incoming_transfers;
        ++at(shard.leader).outgoing_transfers;
        place.incoming_bytes += shard.disk_bytes();
      }
    }
  }
  double capacity = 0;
  for (const NodeLoad& place : places()) {
    capacity += place.stays() ? place.capacity : 0;
  }
  capacity = std::max(capacity, 0.01);
  sum[2] = std::max(sum[2], kIdleLoad * capacity);
  for (std::size_t i = 0; i < sum.size(); ++i) {
    due_[i] = sum[i] > 0 ? sum[i] / capacity : 1;
    for (NodeLoad& place : places_) {
      place.level[i] /= due_[i] * place.capacity;
      place.pressure[i] = slope(place.level[i]);
    }
  }
}

NodeLoad& Cluster::at(model::NodeId node) {
  return places_[node.value() < index_.size() ? index_[node.value()] : 0];
}

Policy* Cluster::policy_of(model::KeyspaceId keyspace) {
  if (latest_ == nullptr || latest_->keyspace->id != keyspace) {
    const auto found = std::ranges::lower_bound(
        policies_, keyspace, {}, [](const Policy& policy) { return policy.keyspace->id; });
    latest_ = found != policies_.end() && found->keyspace->id == keyspace ? &*found : nullptr;
  }
  return latest_;
}

NodeLoads Cluster::best_spread(const Policy& policy, std::size_t count) {
  NodeLoads chosen;
  while (chosen.size() < std::min(count, policy.staying)) {
    NodeLoad* best = nullptr;
    Misplacement least = 0;
    for (NodeLoad& place : places()) {
      if (place.stays() && !policy.excludes(place) &&
          std::ranges::find(chosen, &place) == chosen.end()) {
        const Misplacement added = joining(policy, chosen, place);
        if (best == nullptr || added < least) {
          best = &place;
          least = added;
        }
      }
    }
    chosen.push_back(best);
  }
  return chosen;
}

Misplacement Cluster::lowest_misplacement(Policy& policy) {
  if (!policy.lowest) {
    const std::size_t count = voters_of(std::min(policy.voters, policy.staying), *policy.keyspace);
    policy.lowest = misplacement(policy, best_spread(policy, count));
  }
  return *policy.lowest;
}

void Cluster::begin_replica_copy(const ShardInfo& shard, NodeLoad& to) {
  ++replica_copies_;
  ++to.incoming_transfers;
  ++at(shard.leader).outgoing_transfers;
  to.incoming_bytes += shard.disk_bytes();
  add(to, replica_amounts(shard, false));
}

void Cluster::change(NodeLoad& place, const Amounts& amounts, double sign) const {
  for (std::size_t i = 0; i < amounts.size(); ++i) {
    place.level[i] += sign * amounts[i] / (due_[i] * place.capacity);
    place.pressure[i] = slope(place.level[i]);
  }
}

double Cluster::size_of(const Amounts& amounts) const {
  double size = 0;
  for (std::size_t i = 0; i < amounts.size(); ++i) {
    size += amounts[i] / due_[i];
  }
  return size;
}

double Cluster::relief(const NodeLoad& from, const Amounts& amounts, double margin) const {
  double sum = 0;
  for (std::size_t i = 0; i < amounts.size(); ++i) {
    const double part = amounts[i] / (due_[i] * from.capacity);
    const double level = i == kLoad ? from.level[i] * (1 - margin) : from.level[i];
    sum += unevenness(level) - unevenness(level - part);
  }
  return from.capacity * sum / size_of(amounts);
}

double Cluster::burden(const NodeLoad& to, const Amounts& amounts, double margin) const {
  double sum = 0;
  for (std::size_t i = 0; i < amounts.size(); ++i) {
    const double part = amounts[i] / (due_[i] * to.capacity);
    const double level = i == kLoad ? to.level[i] * (1 + margin) : to.level[i];
    sum += unevenness(level + part) - unevenness(level);
  }
  return to.capacity * sum / size_of(amounts);
}

double Cluster::gain(const NodeLoad& from, const NodeLoad& to, const Amounts& amounts,
                     double threshold) const {
  const double ahead = from.level[kLeaders] - to.level[kLeaders];
  const double moved = amounts[kLeaders] / due_[kLeaders] * (1 / from.capacity + 1 / to.capacity);
  const double margin = ahead > 0 && ahead < moved ? kLoadMargin : 0;
  return size_of(amounts) *
         (relief(from, amounts, margin) - burden(to, amounts, margin) - threshold);
}

double Cluster::gain_upper_bound(const NodeLoad& from, const NodeLoad& to, const Amounts& amounts,
                                 double threshold) const {
  double sum = 0;
  for (std::size_t i = 0; i < amounts.size(); ++i) {
    sum += amounts[i] / due_[i] * (from.pressure[i] - to.pressure[i] - threshold);
  }
  return sum;
}

}  // namespace ostraka::placement
