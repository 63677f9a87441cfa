#include "routing/leaderless/membership/layout.h"

#include "protocol/ring/ring.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

using RingNodes = std::map<model::NodeId, RingStep>;

constexpr std::uint8_t kLayoutFormat = 1;
constexpr std::size_t kTotalWeightMax =
    protocol::ring::kTokensMax / protocol::ring::kTokensPerWeight;

// As for shards, spreading over hosts takes priority over the keyspace's own labels.
std::vector<std::string> labels_to_spread(const model::KeyspaceRecord& keyspace) {
  std::vector<std::string> labels{"host"};
  labels.insert(labels.end(), keyspace.spread.begin(), keyspace.spread.end());
  return labels;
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

void write_shape(const RingShape& shape, base::Writer& out) {
  out.varint(shape.steps);
  out.u8(shape.replicas);
  out.varint(shape.spread.size());
  for (const std::string& label : shape.spread) {
    out.bytes(label);
  }
}

RingShape read_shape(base::Reader& in) {
  RingShape shape{.steps = in.varint(), .replicas = in.u8()};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    shape.spread.emplace_back(in.bytes());
  }
  return shape;
}

void write_nodes(const std::vector<model::NodeId>& nodes, base::Writer& out) {
  out.varint(nodes.size());
  for (const model::NodeId node : nodes) {
    out.u32(node.value());
  }
}

std::vector<model::NodeId> read_nodes(base::Reader& in) {
  std::vector<model::NodeId> nodes;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    nodes.emplace_back(in.u32());
  }
  return nodes;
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
  layout.declared_dead.clear();
  layout.removed.clear();
  return layout;
}

std::string encode(const Layout& layout) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kLayoutFormat);
  out.varint(layout.epoch);
  out.varint(layout.steps.size());
  for (const RingStep& step : layout.steps) {
    out.u32(step.node.value());
    out.u8(static_cast<std::uint8_t>(step.weight));
    out.varint(step.labels.size());
    for (const auto& [name, value] : step.labels) {
      out.bytes(name);
      out.bytes(value);
    }
  }
  write_shape(layout.now, out);
  write_shape(layout.next, out);
  write_nodes(layout.declared_dead, out);
  write_nodes(layout.removed, out);
  return bytes;
}

base::Result<Layout> decode_layout(base::ByteView bytes) {
  base::Reader in(bytes);
  if (in.u8() != kLayoutFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "ring of a keyspace");
  }
  Layout layout;
  layout.epoch = in.varint();
  for (std::uint64_t steps = in.varint(); steps > 0 && in.ok(); --steps) {
    RingStep step{.node = model::NodeId(in.u32()), .weight = in.u8()};
    for (std::uint64_t labels = in.varint(); labels > 0 && in.ok(); --labels) {
      const std::string name(in.bytes());
      step.labels[name] = in.bytes();
    }
    layout.steps.push_back(std::move(step));
  }
  layout.now = read_shape(in);
  layout.next = read_shape(in);
  layout.declared_dead = read_nodes(in);
  layout.removed = read_nodes(in);
  if (!in.finished() || !is_possible(layout)) {
    return base::fail(base::ErrorCode::malformed, "ring of a keyspace");
  }
  return layout;
}

std::string encode(const Definition& definition) {
  std::string bytes;
  base::Writer out(bytes);
  out.u32(definition.id.value());
  out.u8(definition.read_quorum);
  out.u8(definition.write_quorum);
  out.u8(static_cast<std::uint8_t>(definition.conflicts));
  out.raw(encode(definition.layout));
  return bytes;
}

base::Result<Definition> decode_definition(base::ByteView bytes) {
  base::Reader in(bytes);
  Definition definition;
  definition.id = model::KeyspaceId(in.u32());
  definition.read_quorum = in.u8();
  definition.write_quorum = in.u8();
  const std::uint8_t rule = in.u8();
  if (!model::is_partitioned(definition.id) || definition.read_quorum == 0 ||
      definition.write_quorum == 0 ||
      rule > static_cast<std::uint8_t>(model::ConflictRule::last_writer_wins)) {
    return base::fail(base::ErrorCode::malformed, "definition of a leaderless keyspace");
  }
  definition.conflicts = static_cast<model::ConflictRule>(rule);
  OSTRAKA_ASSIGN(definition.layout, decode_layout(in.rest()));
  return definition;
}

base::Result<Definition> parse_definition(const model::KeyspaceRecord& keyspace) {
  OSTRAKA_ASSIGN(Layout layout, decode_layout(keyspace.ring));
  return Definition{.id = keyspace.id,
                    .read_quorum = keyspace.replication.read_quorum,
                    .write_quorum = keyspace.replication.write_quorum,
                    .conflicts = keyspace.replication.conflicts,
                    .layout = std::move(layout)};
}

}  // namespace ostraka::leaderless
