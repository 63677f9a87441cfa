#include "cluster/controller/ring_controller.h"

#include "cluster/json_text.h"
#include "routing/leaderless/membership/owners.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

namespace ostraka::cluster {
namespace {

using leaderless::Candidate;
using leaderless::Definition;
using leaderless::Layout;

constexpr base::Duration kRingCheckInterval = base::Duration::milliseconds(200);

// None if the keyspace is not leaderless.
std::optional<Definition> ring_of(const model::KeyspaceRecord& keyspace) {
  if (keyspace.replication.kind != model::ReplicationKind::leaderless) {
    return std::nullopt;
  }
  base::Result<Definition> definition = leaderless::parse_definition(keyspace);
  return definition.has_value() ? std::optional(*std::move(definition)) : std::nullopt;
}

std::vector<Definition> rings_of(const model::Directory& directory) {
  std::vector<Definition> rings;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (std::optional<Definition> ring = ring_of(keyspace)) {
      rings.push_back(*std::move(ring));
    }
  }
  return rings;
}

// A new ring has no data to hand over, so members that are down can complete its replicas. They are
// then like owners that failed just after the creation. Both lists have the same order.
std::vector<Candidate> founders_of(std::vector<Candidate> candidates,
                                   const std::vector<model::Member>& members,
                                   std::ptrdiff_t replicas) {
  auto owners = std::ranges::count_if(
      candidates, [](const Candidate& each) { return each.is_live && !each.is_draining; });
  for (const bool is_declared_dead : {false, true}) {
    for (std::size_t i = 0; i < candidates.size() && owners < replicas; ++i) {
      Candidate& each = candidates[i];
      if (!each.is_live && !each.is_draining && each.is_declared_dead == is_declared_dead &&
          !members[i].incarnation.is_none()) {
        each.is_live = true;
        ++owners;
      }
    }
  }
  return candidates;
}

const char* place_on_ring(bool is_now, bool is_next) {
  return is_now ? (is_next ? "owner" : "leaving") : (is_next ? "entering" : "off");
}

}  // namespace

std::string with_local_view(std::string answer, const store::Store& store,
                            const leaderless::Service& service) {
  using Json = nlohmann::ordered_json;
  Json view = Json::parse(answer, nullptr, /*allow_exceptions=*/false);
  if (!view.is_object() || !view["ring"].is_object() || !view["ring"]["nodes"].is_array() ||
      !view["shortcomings"].is_array()) {
    return answer;
  }
  const std::vector<model::Member>& members = store.members();
  for (Json& row : view["ring"]["nodes"]) {
    const auto member = std::ranges::find_if(members, [&row](const model::Member& each) {
      return row.is_object() && row["node"] == each.name;
    });
    if (member == members.end()) {
      continue;
    }
    const bool answers = service.is_live(member->id);
    if (row["answers"] != answers) {
      view["shortcomings"].push_back(
          fmt::format("{} answers {}: check the link", member->name,
                      answers ? "this node, but not the leader of databases 0 to 15"
                              : "the leader of databases 0 to 15, but not this node"));
    }
    row["answers"] = answers;
    row["gossip"] = service.gossip_of(member->id);
  }
  return to_text(view);
}

void RingController::on_directory(const model::Directory& directory) {
  std::vector<Definition> rings = rings_of(directory);
  // A node that restarts without a meta shard leader has only the directory of its last checkpoint.
  if (!std::ranges::equal(rings, rings_, {}, &Definition::id, &Definition::id)) {
    parts_.store.checkpoint([](const base::Status&) {});  // on failure, the next one covers it
  }
  rings_ = std::move(rings);
  parts_.service.follow(directory);
}

std::vector<Candidate> RingController::candidates(const model::Directory& directory) const {
  model::Directory nodes_alone;
  nodes_alone.nodes = directory.nodes;
  std::vector<Candidate> members;
  for (const placement::NodeInfo& node : parts_.controller.cluster_info_of(nodes_alone).nodes) {
    members.push_back({.step = {.node = node.id,
                                .weight = static_cast<std::uint32_t>(std::lround(node.capacity)),
                                .labels = node.labels},
                       .is_live = parts_.service.is_live(node.id),
                       .is_draining = node.draining || model::is_witness(node.labels),
                       .is_declared_dead = node.declared_dead});
  }
  return members;
}

std::vector<model::KeyspaceRecord> RingController::next_steps(
    const model::Directory& directory) const {
  const std::vector<Candidate> members = candidates(directory);
  std::vector<model::KeyspaceRecord> changed;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (const std::optional<Definition> ring = ring_of(keyspace)) {
      const Layout& now = ring->layout;
      const Layout next =
          now.is_changing() && parts_.service.may_finish_change(keyspace.id, now.epoch)
              ? leaderless::settled(now)
              : leaderless::plan_layout(now, members, keyspace);
      if (next != now) {
        changed.emplace_back(keyspace).ring = encode(next);
      }
    }
  }
  return changed;
}

void RingController::tick(const model::Directory& directory) {
  if (rings_.empty() || !tasks_.empty() || parts_.executor.now() < check_at_) {
    return;
  }
  check_at_ = parts_.executor.now() + kRingCheckInterval;
  if (next_steps(directory).empty()) {
    return;
  }
  const auto edit = [this](const ReadDirectory& now) { return change_rings(now.directory); };
  // After an error, a later tick tries again.
  tasks_.spawn(parts_.directory.update(edit, /*attempts_max=*/1), [](const base::Status&) {});
}

DirectoryChange RingController::change_rings(const model::Directory& directory) const {
  if (!parts_.store.find(model::kMetaShard)->leads()) {
    return {};
  }
  DirectoryChange change;
  for (const model::KeyspaceRecord& keyspace : next_steps(directory)) {
    const Layout layout = leaderless::decode_layout(keyspace.ring).value_or(Layout());
    const leaderless::Quorums next = layout.quorums_next;
    const std::string quorums =
        next == leaderless::Quorums() ? "" : fmt::format(" and R={} W={}", next.read, next.write);
    parts_.log.write(LogLevel::info,
                     fmt::format("keyspace {}: its ring {} {} nodes{}", keyspace.name,
                                 layout.is_changing() ? "will have" : "has",
                                 layout.nodes(layout.next).size(), quorums));
    change.put(keyspace);
  }
  return change;
}

base::Result<std::size_t> RingController::init_keyspace(model::KeyspaceRecord& keyspace,
                                                        model::Directory& directory) const {
  if (rings_of(directory).size() >= leaderless::kKeyspacesMax) {
    return base::fail(
        base::ErrorCode::too_large,
        fmt::format("a cluster has at most {} leaderless keyspaces", leaderless::kKeyspacesMax));
  }
  Layout layout;
  layout.is_balanced = parts_.store.find(model::kMetaShard)->cluster_version() >=
                       leaderless::kClusterVersionBalancedRings;
  const std::vector<Candidate> founders =
      founders_of(candidates(directory), parts_.store.members(), keyspace.replicas);
  layout = leaderless::settled(leaderless::plan_layout(layout, founders, keyspace));
  const std::size_t nodes = layout.nodes(layout.now).size();
  const std::size_t needed =
      std::max(keyspace.replication.read_quorum, keyspace.replication.write_quorum);
  if (nodes < needed) {
    return base::fail(base::ErrorCode::no_quorum,
                      fmt::format("reads or writes would wait for {} replicas, and there {} {} for "
                                  "them: add nodes, or lower 'read_quorum' and 'write_quorum'",
                                  needed, nodes == 1 ? "is" : "are",
                                  nodes == 1 ? "1 node" : fmt::format("{} nodes", nodes)));
  }
  keyspace.id = directory.next_keyspace;
  directory.next_keyspace = model::KeyspaceId(keyspace.id.value() + 1);
  keyspace.ring = encode(layout);
  return std::min<std::size_t>(nodes, keyspace.replicas);
}

bool RingController::is_known_to_all(model::KeyspaceId keyspace) const {
  return std::ranges::all_of(parts_.store.members(), [&](const model::Member& member) {
    return !parts_.service.is_live(member.id) ||
           parts_.service.state_of(keyspace, member.id).value_or(leaderless::NodeState()).is_listed;
  });
}

std::optional<ChangeProgress> RingController::quorum_progress(
    const model::KeyspaceRecord& keyspace) const {
  const Layout layout = leaderless::with_own_quorums(
      leaderless::decode_layout(keyspace.ring).value_or(Layout()), keyspace.replication);
  const leaderless::Quorums wanted{.read = keyspace.replication.read_quorum,
                                   .write = keyspace.replication.write_quorum};
  if (layout.quorums_now == wanted && layout.quorums_next == wanted) {
    return std::nullopt;
  }
  ChangeProgress progress;
  for (const auto& [node, step] : layout.nodes(layout.next)) {
    const auto state = parts_.service.state_of(keyspace.id, node);
    ++progress.total;
    if (layout.quorums_next == wanted && state.has_value() && state->epoch == layout.epoch &&
        state->is_filled) {
      ++progress.done;
    }
  }
  return progress;
}

bool RingController::may_hold(const Candidate& member, const Definition& keyspace) const {
  const Layout& layout = keyspace.layout;
  const model::NodeId node = member.step.node;
  if (layout.nodes(layout.now).contains(node) || layout.nodes(layout.next).contains(node)) {
    return true;
  }
  const auto state = parts_.service.state_of(keyspace.id, node);
  return state.has_value() ? state->epoch != layout.epoch || !state->denies_hints
                           : !member.is_declared_dead;
}

std::string RingController::removal_obstacle(const model::Member& member,
                                             const model::Directory& directory) const {
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    const std::optional<Definition> ring = ring_of(keyspace);
    if (ring.has_value() && may_hold({.step = {.node = member.id}}, *ring)) {
      return fmt::format(
          "'{0}' may have writes to the leaderless keyspace {1} that no other node has: 'ostraka "
          "node remove {0}' hands them off first; to discard them, stop the node",
          member.name, keyspace.name);
    }
  }
  return {};
}

void RingController::add_to_keyspace(const model::KeyspaceRecord& keyspace,
                                     nlohmann::ordered_json& view) const {
  const std::optional<Definition> ring = ring_of(keyspace);
  if (!ring.has_value()) {
    return;
  }
  const auto now = ring->layout.nodes(ring->layout.now);
  const auto next = ring->layout.nodes(ring->layout.next);
  auto partitions = parts_.service.partitions_by_node(keyspace.id);
  const auto replicas =
      static_cast<double>(leaderless::kPartitions * ring->layout.width(ring->layout.now));
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  for (const model::Member& member : parts_.store.members()) {
    const auto state = parts_.service.state_of(keyspace.id, member.id);
    const bool answers = parts_.service.is_live(member.id);
    nodes.push_back({{"node", member.name},
                     {"place", place_on_ring(now.contains(member.id), next.contains(member.id))},
                     {"weight", next.contains(member.id) ? next.at(member.id).weight : 0},
                     {"partitions", partitions[member.id]},
                     {"share", static_cast<double>(partitions[member.id]) / replicas},
                     {"gossip", parts_.service.gossip_of(member.id)},
                     {"answers", answers},
                     {"hands_off", state.has_value() && state->has_hints}});
    if (!answers && (now.contains(member.id) || next.contains(member.id))) {
      view["shortcomings"].push_back(
          fmt::format("{} does not answer: its keys have one replica fewer", member.name));
    }
  }
  view["ring"] = {{"epoch", ring->layout.epoch},
                  {"changing", ring->layout.is_changing()},
                  {"balanced", ring->layout.is_balanced},
                  {"nodes", std::move(nodes)}};
  if (const auto window = parts_.service.loss_window(keyspace.id); window.has_value()) {
    std::vector<std::string> unmeasured;
    for (const model::Member& member : parts_.store.members()) {
      if (leaderless::is_among(window->unmeasured, member.id)) {
        unmeasured.push_back(member.name);
      }
    }
    view["loss_window"] = {{"ms", window->ms}, {"unmeasured", unmeasured}};
  }
}

// A node's share of a keyspace counts as one replica; a drained node has none.
void RingController::add_to_nodes(const model::Directory& directory,
                                  nlohmann::ordered_json& nodes) const {
  const std::vector<Candidate> members = candidates(directory);
  const auto count = [&nodes](std::size_t index, const char* field) {
    nodes[index][field] = nodes[index].value(field, std::size_t{0}) + 1;
  };
  for (const Definition& ring : rings_of(directory)) {
    const auto now = ring.layout.nodes(ring.layout.now);
    const auto next = ring.layout.nodes(ring.layout.next);
    for (std::size_t i = 0; i < members.size(); ++i) {
      // A node serves only after the membership has its incarnation, so this one never joined.
      if (parts_.store.members()[i].incarnation.is_none() && !members[i].is_live &&
          !now.contains(members[i].step.node) && !next.contains(members[i].step.node)) {
        continue;
      }
      // At consistency level `one`, a partitioned node accepts writes alone, whatever the quorums
      // are.
      if (!members[i].is_live) {
        const auto record =
            std::ranges::find(directory.keyspaces, ring.id, &model::KeyspaceRecord::id);
        nodes[i]["may_hold_only_copy"].push_back(record->name);
      }
      if (!may_hold(members[i], ring)) {
        continue;
      }
      count(i, "copies");
      const auto others = std::ranges::count_if(members, [&](const Candidate& other) {
        return other.step.node != members[i].step.node && !other.is_draining &&
               !other.is_declared_dead;
      });
      if (next.contains(members[i].step.node) && others < ring.layout.next.replicas) {
        count(i, "irreplaceable");
      }
    }
  }
}

}  // namespace ostraka::cluster
