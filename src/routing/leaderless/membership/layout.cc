#include "routing/leaderless/membership/layout.h"

#include "base/wire.h"
#include "protocol/ring/ring.h"
#include "routing/leaderless/membership/partition_table.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

using RingNodes = std::map<model::NodeId, RingStep>;

constexpr std::uint8_t kLayoutFormat = 1;
constexpr std::uint8_t kBalancedLayoutFormat = 2;
constexpr std::size_t kTotalWeightMax =
    protocol::ring::kTokensMax / protocol::ring::kTokensPerWeight;

// As for shards, spreading over hosts takes priority over the keyspace's own labels.
std::vector<std::string> labels_to_spread(const model::KeyspaceRecord& keyspace) {
  std::vector<std::string> labels{"host"};
  labels.insert(labels.end(), keyspace.spread.begin(), keyspace.spread.end());
  return labels;
}

Quorums quorums_of(const model::Replication& replication) {
  return {.read = replication.read_quorum, .write = replication.write_quorum};
}

RingStep step_of(const Candidate& member, const model::KeyspaceRecord& keyspace) {
  RingStep step = member.step;
  step.weight = std::clamp(step.weight, 1U, kWeightMax);
  std::erase_if(step.labels, [spread = labels_to_spread(keyspace)](const auto& label) {
    return label.first != model::kZoneLabel &&
           std::ranges::find(spread, label.first) == spread.end();
  });
  return step;
}

// A new controller has not yet seen any timeout, so the layout's earlier verdict also counts.
bool stays_declared_dead(const Candidate& member, const Layout& layout) {
  return !member.is_live && (member.is_declared_dead ||
                             std::ranges::binary_search(layout.declared_dead, member.step.node));
}

RingNodes wanted_nodes(const Layout& layout, std::span<const Candidate> members,
                       const model::KeyspaceRecord& keyspace) {
  const RingNodes there = layout.nodes(layout.next);
  RingNodes wanted;
  const auto take = [&](std::size_t enough, const auto& fits) {
    for (const Candidate& member : members) {
      if (wanted.size() < enough && fits(member, there.contains(member.step.node))) {
        wanted.try_emplace(member.step.node, step_of(member, keyspace));
      }
    }
  };
  take(members.size(), [&layout](const Candidate& member, bool is_there) {
    return !member.is_draining &&
           (is_there ? !stays_declared_dead(member, layout) : member.is_live);
  });
  take(keyspace.replicas,
       [](const Candidate& member, bool is_there) { return is_there && member.is_live; });
  take(keyspace.replicas, [](const Candidate&, bool is_there) { return is_there; });
  take(1, [](const Candidate& member, bool) { return member.is_live; });
  return wanted;
}

// Whether the layout yields a valid ring that is never empty.
bool is_possible(const Layout& layout) {
  std::map<model::NodeId, std::uint32_t> weights;
  std::size_t total = 0;
  for (const RingStep& step : layout.steps) {
    total += step.weight;
    total -= std::exchange(weights[step.node], step.weight);
    if (step.node.is_none() || step.weight > kWeightMax || total == 0 || total > kTotalWeightMax) {
      return false;
    }
  }
  return layout.now.steps > 0 && layout.now.steps <= layout.next.steps &&
         layout.next.steps == layout.steps.size() && layout.now.replicas > 0 &&
         layout.next.replicas > 0 && std::ranges::is_sorted(layout.declared_dead);
}

// Whether every partition has the right number of distinct owners, all of them on the ring.
bool has_valid_owners(const Layout& layout, const RingShape& shape) {
  const RingNodes nodes = layout.nodes(shape);
  const std::size_t width = layout.width(shape);
  if (shape.owners.size() != kPartitions * width) {
    return false;
  }
  for (std::size_t i = 0; i < shape.owners.size(); ++i) {
    const auto earlier = std::span(shape.owners).subspan(i - i % width, i % width);
    if (!nodes.contains(shape.owners[i]) || std::ranges::count(earlier, shape.owners[i]) != 0) {
      return false;
    }
  }
  return true;
}

// The table of `planned.next`. A shape that was planned before keeps its table, or every tick of
// the controller would start a change.
PartitionTable next_owners(const Layout& planned, const RingShape& planned_before) {
  for (const RingShape* const known : {&planned.now, &planned_before}) {
    if (known->steps == planned.next.steps && known->replicas == planned.next.replicas &&
        known->spread == planned.next.spread) {
      return known->owners;
    }
  }
  return balanced_table(planned);
}

void owners_layout(wire::Io& io, Layout& m) {
  io.list(m.now.owners, wire::kVarint);
  bool differs = m.now.owners != m.next.owners;
  io.u8(differs);
  if (differs) {
    io.list(m.next.owners, wire::kVarint);
  } else if (io.is_decoding()) {
    m.next.owners = m.now.owners;
  }
  io.check(!io.is_decoding() ||
           (is_possible(m) && has_valid_owners(m, m.now) && has_valid_owners(m, m.next)));
}

void ring_shape_layout(wire::Io& io, RingShape& m) {
  io.varint(m.steps);
  io.u8(m.replicas);
  io.list(m.spread, wire::kBytes);
}

void ring_step_layout(wire::Io& io, RingStep& m) {
  io.u32(m.node);
  io.u8(m.weight);
  io.list(m.labels, wire::kBytes, wire::kBytes);
}

void quorums_layout(wire::Io& io, Quorums& m) {
  io.u8(m.read);
  io.u8(m.write);
  io.check(m.read != 0 && m.write != 0);
}

void ring_layout(wire::Io& io, Layout& m) {
  const std::uint8_t format = io.format(m.is_balanced ? kBalancedLayoutFormat : kLayoutFormat,
                                        {kLayoutFormat, kBalancedLayoutFormat});
  if (io.is_decoding()) {
    m.is_balanced = format == kBalancedLayoutFormat;
  }
  io.varint(m.epoch);
  io.list(m.steps, ring_step_layout);
  ring_shape_layout(io, m.now);
  ring_shape_layout(io, m.next);
  io.list(m.declared_dead, wire::kU32);
  io.list(m.removed, wire::kU32);
  io.check(!io.is_decoding() || is_possible(m));
  if (m.is_balanced) {
    owners_layout(io, m);
  }
  if (io.has_more(m.quorums_now != Quorums())) {  // these must stay last
    quorums_layout(io, m.quorums_now);
    quorums_layout(io, m.quorums_next);
  }
}

void definition_layout(wire::Io& io, Definition& m) {
  io.u32(m.id);
  io.u8(m.read_quorum);
  io.u8(m.write_quorum);
  io.choice(m.conflicts, model::ConflictRule::last_writer_wins);
  io.check(model::is_partitioned(m.id) && m.read_quorum != 0 && m.write_quorum != 0);
  ring_layout(io, m.layout);
}

}  // namespace

RingNodes Layout::nodes(const RingShape& shape) const {
  RingNodes all;
  for (const RingStep& step : std::span(steps).first(shape.steps)) {
    if (step.weight == 0) {
      all.erase(step.node);
    } else {
      all.insert_or_assign(step.node, step);
    }
  }
  return all;
}

std::size_t Layout::width(const RingShape& shape) const {
  return std::min<std::size_t>(shape.replicas, nodes(shape).size());
}

Layout plan_layout(const Layout& layout, std::span<const Candidate> members,
                   const model::KeyspaceRecord& keyspace) {
  const RingNodes there = layout.nodes(layout.next);
  const RingNodes wanted = wanted_nodes(layout, members, keyspace);
  if (wanted.empty()) {
    return layout;
  }
  Layout planned = layout;
  for (const auto& [node, step] : wanted) {
    if (const auto known = there.find(node); known == there.end() || known->second != step) {
      planned.steps.push_back(step);
    }
  }
  for (const auto& [node, step] : there) {
    if (!wanted.contains(node)) {
      planned.steps.push_back({.node = node, .weight = 0, .labels = step.labels});
    }
  }
  planned.next = {planned.steps.size(), keyspace.replicas, labels_to_spread(keyspace)};
  if (planned.is_balanced) {
    planned.next.owners = next_owners(planned, layout.next);
  }
  if (layout.quorums_now != Quorums()) {
    planned.quorums_next = quorums_of(keyspace.replication);
  }
  planned.declared_dead.clear();
  for (const Candidate& member : members) {
    if (planned.is_changing() && stays_declared_dead(member, layout)) {
      planned.declared_dead.push_back(member.step.node);
    }
  }
  std::ranges::sort(planned.declared_dead);
  planned.removed.clear();
  for (const auto& [node, step] : layout.nodes(layout.now)) {
    if (std::ranges::none_of(members,
                             [&](const Candidate& each) { return each.step.node == node; })) {
      planned.removed.push_back(node);
    }
  }
  planned.epoch += planned == layout ? 0U : 1U;
  return planned;
}

Layout settled(Layout layout) {
  ++layout.epoch;
  layout.now = layout.next;
  layout.quorums_now = layout.quorums_next;
  layout.declared_dead.clear();
  layout.removed.clear();
  return layout;
}

Layout with_own_quorums(Layout layout, const model::Replication& in_force) {
  if (layout.quorums_now == Quorums()) {
    layout.quorums_now = layout.quorums_next = quorums_of(in_force);
  }
  return layout;
}

std::string encode(const Layout& layout) { return wire::encode(layout, ring_layout); }

base::Result<Layout> decode_layout(base::ByteView bytes) {
  return wire::decode(bytes, ring_layout, "ring of a keyspace");
}

std::string encode(const Definition& definition) {
  return wire::encode(definition, definition_layout);
}

base::Result<Definition> decode_definition(base::ByteView bytes) {
  return wire::decode(bytes, definition_layout, "definition of a leaderless keyspace");
}

base::Result<Definition> parse_definition(const model::KeyspaceRecord& keyspace) {
  OSTRAKA_ASSIGN(Layout layout, decode_layout(keyspace.ring));
  const Quorums in_force =
      layout.quorums_now != Quorums() ? layout.quorums_now : quorums_of(keyspace.replication);
  return Definition{.id = keyspace.id,
                    .read_quorum = in_force.read,
                    .write_quorum = in_force.write,
                    .conflicts = keyspace.replication.conflicts,
                    .layout = std::move(layout)};
}

}  // namespace ostraka::leaderless
