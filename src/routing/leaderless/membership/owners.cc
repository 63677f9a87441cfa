#include "routing/leaderless/membership/owners.h"

#include "routing/leaderless/membership/partition_table.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <iterator>

namespace ostraka::leaderless {
namespace {

std::size_t may_be_left_out(const Definition& definition, std::size_t owners) {
  const std::size_t read = definition.read_quorum;
  const std::size_t write = definition.write_quorum;
  return read + write > owners ? std::min({owners / 2, read - 1, write - 1}) : owners / 2;
}

// A lower read quorum needs the earlier writes on more owners. Any other change needs every owner
// to have left the old epoch, which a repair round proves. A lower write quorum alone needs
// neither, so it can restore the service while an owner is down.
bool quorums_need_repair(const Layout& layout) {
  return layout.quorums_next.read != layout.quorums_now.read ||
         layout.quorums_next.write > layout.quorums_now.write;
}

}  // namespace

bool is_among(Nodes nodes, model::NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

Owners::Owners(const Layout& layout) : ring_(empty_ring(layout)) {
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
  return {.width = layout.width(shape),
          .nodes = layout.is_balanced ? shape.owners : table_from_ring(layout, shape, ring_)};
}

std::map<model::NodeId, std::size_t> Owners::partitions_by_node() const {
  std::map<model::NodeId, std::size_t> counts;
  for (const model::NodeId node : now_.nodes) {
    ++counts[node];
  }
  return counts;
}

std::vector<model::NodeId> Owners::all(std::uint32_t partition) const {
  std::vector<model::NodeId> nodes(now(partition).begin(), now(partition).end());
  std::ranges::copy_if(next(partition), std::back_inserter(nodes),
                       [&](model::NodeId node) { return !is_among(now(partition), node); });
  return nodes;
}

std::vector<model::NodeId> Owners::preference(std::uint32_t partition) const {
  return preference_of(ring_, partition);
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
    const bool has_enough = is_among(before, self) && after.size() >= before.size() &&
                            !quorums_need_repair(definition.layout);
    if (!is_among(after, self) || has_enough) {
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
