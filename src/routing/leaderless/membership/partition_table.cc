#include "routing/leaderless/membership/partition_table.h"

#include "base/assert.h"
#include "base/prng.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <utility>

namespace ostraka::leaderless {
namespace {

using NodeList = std::vector<model::NodeId>;

bool has_clash(const std::vector<std::size_t>& clashes) {
  return std::ranges::any_of(clashes, [](std::size_t count) { return count > 0; });
}

// Chooses owners that differ in the spread labels.
class Spread {
 public:
  Spread(const Layout& layout, const RingShape& shape)
      : steps_(layout.nodes(shape)), width_(layout.width(shape)) {
    if (std::ranges::any_of(steps_, [](const auto& each) { return !each.second.labels.empty(); })) {
      labels_ = shape.spread;
    }
  }

  // For each label, how many of the `owners` other than `except` have the same value as `node`.
  [[nodiscard]] std::vector<std::size_t> clashes(model::NodeId node, const NodeList& owners,
                                                 model::NodeId except = {}) const {
    std::vector<std::size_t> counts;
    for (const std::string& label : labels_) {
      const std::string* const value = value_of(node, label);
      const auto shares = [&](model::NodeId other) {
        const std::string* const theirs = other == except ? nullptr : value_of(other, label);
        return value != nullptr && theirs != nullptr && *theirs == *value;
      };
      counts.push_back(static_cast<std::size_t>(std::ranges::count_if(owners, shares)));
    }
    return counts;
  }

  void fill(NodeList& owners, const NodeList& preference) const {
    while (owners.size() < width_) {
      const model::NodeId node = best(preference, owners, {});
      OSTRAKA_ASSERT(!node.is_none(), "the ring has a distinct node for each replica");
      owners.push_back(node);
    }
  }

  // Replaces owners for as long as that lowers the number of clashes.
  void separate(NodeList& owners, const NodeList& preference) const {
    for (std::size_t i = 0; i < owners.size();) {
      const std::vector<std::size_t> own = clashes(owners[i], owners, owners[i]);
      const model::NodeId other =
          has_clash(own) ? best(preference, owners, owners[i]) : model::NodeId();
      if (!other.is_none() && clashes(other, owners, owners[i]) < own) {
        owners[i] = other;
        i = 0;
      } else {
        ++i;
      }
    }
  }

 private:
  [[nodiscard]] const std::string* value_of(model::NodeId node, const std::string& label) const {
    const std::map<std::string, std::string>& labels = steps_.at(node).labels;
    const auto found = labels.find(label);
    return found == labels.end() ? nullptr : &found->second;
  }

  // Of the nodes that are not owners, the first with the fewest clashes; none if all are owners.
  [[nodiscard]] model::NodeId best(const NodeList& preference, const NodeList& owners,
                                   model::NodeId except) const {
    model::NodeId chosen;
    std::vector<std::size_t> fewest;
    for (const model::NodeId node : preference) {
      if (std::ranges::find(owners, node) != owners.end()) {
        continue;
      }
      if (auto counts = clashes(node, owners, except); chosen.is_none() || counts < fewest) {
        chosen = node;
        fewest = std::move(counts);
      }
      if (!has_clash(fewest)) {
        break;
      }
    }
    return chosen;
  }

  std::map<model::NodeId, RingStep> steps_;
  std::size_t width_;
  std::vector<std::string> labels_;
};

// Passes partitions from the most loaded nodes to the least loaded nodes. Each transfer leaves the
// receiver less loaded than the giver was, so the process ends.
class Balancer {
 public:
  explicit Balancer(const Layout& layout) : spread_(layout, layout.next), prng_(layout.epoch) {
    protocol::ring::Ring ring = empty_ring(layout);
    for (const RingStep& step : layout.steps) {
      ring.set_weight(step.node, step.weight);
    }
    for (const auto& [node, weight] : ring.weights()) {
      const std::size_t index = loads_.size();
      loads_[node] = {.node = node,
                      .index = index,
                      .weight = weight,
                      .exhausted = std::vector<bool>(ring.weights().size())};
    }
    const std::size_t width_before = layout.now.owners.size() / kPartitions;
    for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
      NodeList& owners = owners_.emplace_back();
      for (const model::NodeId node :
           std::span(layout.now.owners).subspan(partition * width_before, width_before)) {
        if (loads_.contains(node)) {
          loads_.at(node).owned.set(partition);
          owners.push_back(node);
        }
      }
      owners.resize(std::min(owners.size(), layout.width(layout.next)));
      const NodeList preference = preference_of(ring, partition);
      spread_.fill(owners, preference);
      spread_.separate(owners, preference);
      for (const model::NodeId node : owners) {
        loads_.at(node).owns.set(partition);
        ++loads_.at(node).count;
      }
    }
  }

  [[nodiscard]] PartitionTable run() {
    while (transfer_any()) {
    }
    PartitionTable table;
    for (const NodeList& owners : owners_) {
      table.insert(table.end(), owners.begin(), owners.end());
    }
    return table;
  }

 private:
  using Partitions = std::bitset<kPartitions>;
  struct Load {
    model::NodeId node;
    std::size_t index = 0;
    std::size_t weight = 0;
    std::vector<bool> exhausted;  // by index: the nodes that have nothing to give to this node
    std::size_t count = 0;        // of `owns`
    Partitions owns = {};
    Partitions owned = {};  // before the change
  };

  // Orders nodes by their partitions per weight, after each has gained `gain` partitions.
  static bool precedes(const Load& one, const Load& other, std::size_t gain) {
    return std::pair((one.count + gain) * other.weight, one.node) <
           std::pair((other.count + gain) * one.weight, other.node);
  }

  bool transfer_any() {
    std::vector<Load*> receivers;
    receivers.reserve(loads_.size());
    for (auto& [node, load] : loads_) {
      receivers.push_back(&load);
    }
    std::vector<Load*> givers = receivers;
    std::ranges::sort(receivers, [](const Load* a, const Load* b) { return precedes(*a, *b, 1); });
    std::ranges::sort(givers, [](const Load* a, const Load* b) { return precedes(*b, *a, 0); });
    for (Load* const to : receivers) {
      for (Load* const from : givers) {
        if ((to->count + 1) * from->weight >= from->count * to->weight) {
          break;
        }
        if (!to->exhausted[from->index] && transfer(*from, *to)) {
          return true;
        }
        to->exhausted[from->index] = true;
      }
    }
    return false;
  }

  // Prefers a partition that the receiver already stores, or that the giver has yet to fetch,
  // because passing it on copies no additional data.
  bool transfer(Load& from, Load& to) {
    const Partitions possible = from.owns & ~to.owns;
    // A random start gives each node many different partners, which can later take its partitions.
    const std::size_t start = prng_.below(kPartitions);
    for (const Partitions& choice :
         {possible & to.owned & ~from.owned, possible & ~(to.owned ^ from.owned),
          possible & ~to.owned & from.owned}) {
      for (std::size_t i = choice.any() ? 0 : kPartitions; i < kPartitions; ++i) {
        const std::size_t partition = (start + i) % kPartitions;
        NodeList& owners = owners_[partition];
        if (choice[partition] && spread_.clashes(to.node, owners, from.node) <=
                                     spread_.clashes(from.node, owners, from.node)) {
          std::ranges::replace(owners, from.node, to.node);
          from.owns.reset(partition);
          --from.count;
          to.owns.set(partition);
          ++to.count;
          return true;
        }
      }
    }
    return false;
  }

  Spread spread_;
  base::Prng prng_;
  std::vector<NodeList> owners_;  // by partition
  std::map<model::NodeId, Load> loads_;
};

}  // namespace

// Replaying a history takes time quadratic in the tokens, and blocks the reactor. A balanced table
// does not need many tokens for its balance.
protocol::ring::Ring empty_ring(const Layout& layout) {
  constexpr std::uint32_t kBalancedTokensPerWeight = 16;
  return protocol::ring::Ring(layout.is_balanced ? kBalancedTokensPerWeight
                                                 : protocol::ring::kTokensPerWeight);
}

NodeList preference_of(const protocol::ring::Ring& ring, std::uint32_t partition) {
  return ring.preference(std::uint64_t{partition} << (64 - kPartitionBits), ring.weights().size());
}

PartitionTable table_from_ring(const Layout& layout, const RingShape& shape,
                               const protocol::ring::Ring& ring) {
  const Spread spread(layout, shape);
  PartitionTable table;
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    NodeList owners;
    spread.fill(owners, preference_of(ring, partition));
    table.insert(table.end(), owners.begin(), owners.end());
  }
  return table;
}

PartitionTable balanced_table(const Layout& layout) { return Balancer(layout).run(); }

}  // namespace ostraka::leaderless
