#include "routing/leaderless/membership/owners.h"

#include "base/assert.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <iterator>

namespace ostraka::leaderless {
namespace {

// For each spread label, how many of the chosen nodes have the same value as `node`.
std::vector<std::size_t> clashes_of(model::NodeId node, Nodes chosen,
                                    const std::map<model::NodeId, RingStep>& steps,
                                    const std::vector<std::string>& spread) {
  std::vector<std::size_t> clashes;
  const std::map<std::string, std::string>& own = steps.at(node).labels;
  for (const std::string& label : spread) {
    const auto value = own.find(label);
    const auto shares = [&](model::NodeId other) {
      const std::map<std::string, std::string>& theirs = steps.at(other).labels;
      const auto their_value = theirs.find(label);
      return value != own.end() && their_value != theirs.end() && *their_value == *value;
    };
    clashes.push_back(static_cast<std::size_t>(std::ranges::count_if(chosen, shares)));
  }
  return clashes;
}

std::size_t may_be_left_out(const Definition& definition, std::size_t owners) {
  const std::size_t read = definition.read_quorum;
  const std::size_t write = definition.write_quorum;
  return read + write > owners ? std::min({owners / 2, read - 1, write - 1}) : owners / 2;
}

}  // namespace

bool is_among(Nodes nodes, model::NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

Owners::Owners(const Layout& layout) {
  for (std::size_t i = 0; i < layout.steps.size(); ++i) {
    const RingStep& step = layout.steps[i];
    ring_.set_weight(step.node, step.weight);
    zones_[step.node] = model::zone_in(step.labels);
    if (i + 1 == layout.now.steps) {
      now_ = make_table(layout, layout.now);
    }
  }
  if (layout.is_changing()) {
    next_ = make_table(layout, layout.next);
  }
}

Owners::Table Owners::make_table(const Layout& layout, const RingShape& shape) const {
  const std::map<model::NodeId, RingStep> steps = layout.nodes(shape);
  const bool has_labels =
      std::ranges::any_of(steps, [](const auto& each) { return !each.second.labels.empty(); });
  Table table{.width = std::min<std::size_t>(shape.replicas, steps.size()), .nodes = {}};
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    std::vector<model::NodeId> left = preference(partition);
    OSTRAKA_ASSERT(left.size() >= table.width, "the ring has a distinct node for each replica");
    for (std::size_t count = 0; count < table.width; ++count) {
      const auto clashes = [&](model::NodeId node) {
        return clashes_of(node, Nodes(table.nodes).last(count), steps, shape.spread);
      };
      const auto best = has_labels ? std::ranges::min_element(left, {}, clashes) : left.begin();
      table.nodes.push_back(*best);
      left.erase(best);
    }
  }
  return table;
}

std::vector<model::NodeId> Owners::all(std::uint32_t partition) const {
  std::vector<model::NodeId> nodes(now(partition).begin(), now(partition).end());
  std::ranges::copy_if(next(partition), std::back_inserter(nodes),
                       [&](model::NodeId node) { return !is_among(now(partition), node); });
  return nodes;
}

std::vector<model::NodeId> Owners::preference(std::uint32_t partition) const {
  return ring_.preference(std::uint64_t{partition} << (64 - kPartitionBits),
                          ring_.weights().size());
}

std::string_view Owners::zone_of(model::NodeId node) const {
  const auto zone = zones_.find(node);
  return zone == zones_.end() ? std::string_view() : zone->second;
}

bool is_filled(const Definition& definition, const Owners& owners, model::NodeId self,
               const std::set<model::NodeId>& taken_from) {
  for (std::uint32_t partition = 0; partition < kPartitions; ++partition) {
    const Nodes before = owners.now(partition);
    const Nodes after = owners.next(partition);
    if (!is_among(after, self) || (is_among(before, self) && after.size() >= before.size())) {
      continue;
    }
    std::size_t left_out = 0;
    for (const model::NodeId owner : before) {
      const bool is_missing = owner != self && !taken_from.contains(owner) &&
                              !is_among(definition.layout.removed, owner);
      if (is_missing && (!is_among(definition.layout.declared_dead, owner) ||
                         ++left_out > may_be_left_out(definition, before.size()))) {
        return false;
      }
    }
  }
  return true;
}

}  // namespace ostraka::leaderless
