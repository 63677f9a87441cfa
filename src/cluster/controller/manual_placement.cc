#include "cluster/controller/manual_placement.h"

#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/placement/placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;
using placement::ClusterInfo;
using placement::NodeInfo;
using placement::ReplicaInfo;
using placement::ShardInfo;

constexpr base::Duration kRest = base::Duration::seconds(3600);
// A merge order fails if the replicas cannot be co-located within this time.
constexpr base::Duration kMergeLimit = base::Duration::seconds(600);
// A move fails if its target is silent for longer.
constexpr base::Duration kManualMoveTimeout = base::Duration::seconds(30);
constexpr base::Duration kChange = base::Duration::seconds(5);
// Added to an order's time to mark it as a pin. A release without pins sees a cooldown that starts
// in a hundred million years and keeps it, so pins need no cluster version.
constexpr std::int64_t kPinned = std::int64_t{1} << 62;

bool pins(const model::ManualPlacementRecord& order) {
  return order.since.as_milliseconds() >= kPinned;
}

model::ManualPlacementRecord with_pin(model::ManualPlacementRecord order, bool pin) {
  const std::int64_t since = order.since.as_milliseconds() - (pins(order) ? kPinned : 0);
  order.since = base::WallTime::from_milliseconds(since + (pin ? kPinned : 0));
  return order;
}

Json parse(const std::string& body) { return parse_flat(body); }

const NodeInfo* find_node(const ClusterInfo& cluster_info, model::NodeId node) {
  const auto at = std::ranges::find(cluster_info.nodes, node, &NodeInfo::id);
  return at == cluster_info.nodes.end() ? nullptr : &*at;
}

const ReplicaInfo* find_replica(const ShardInfo& shard, model::NodeId node) {
  const auto at = std::ranges::find(shard.replicas, node, &ReplicaInfo::node);
  return at == shard.replicas.end() ? nullptr : &*at;
}

bool votes(const ShardInfo& shard, model::NodeId node) {
  const ReplicaInfo* replica = find_replica(shard, node);
  return replica != nullptr && replica->voter;
}

const model::ManualPlacementRecord* find_order(const model::Directory& directory,
                                               model::ManualPlacementId id) {
  const auto at =
      std::ranges::lower_bound(directory.orders, id, {}, &model::ManualPlacementRecord::id);
  return at == directory.orders.end() || at->id != id ? nullptr : &*at;
}

// The migration fence of such a keyspace refuses merges.
bool is_copied_or_closed(const model::Directory& directory, model::KeyspaceId keyspace) {
  const auto at = std::ranges::find(directory.keyspaces, keyspace, &model::KeyspaceRecord::id);
  return at != directory.keyspaces.end() && at->phase >= model::MigrationPhase::emptying;
}

// The stage of an unfinished move, derived from the shard's replicas.
const char* stage_of(const model::ManualPlacementRecord& order, const ShardInfo& shard) {
  const ReplicaInfo* copy = find_replica(shard, order.to);
  return copy == nullptr ? "waiting" : copy->voter || copy->caught_up ? "voting" : "copying";
}

base::Result<model::ShardId> shard_id_in(const std::string& body) {
  const Json json = parse(body);
  const auto id = json.is_object() ? json.find("shard") : json.end();
  if (!json.is_object() || id == json.end() || !id->is_number_unsigned()) {
    return base::fail(base::ErrorCode::invalid_argument, "'shard' must be the number of a shard");
  }
  return model::ShardId(id->get<std::uint64_t>());
}

base::Result<const ShardInfo*> shard_in(const std::string& body, const ClusterInfo& cluster_info) {
  OSTRAKA_ASSIGN(const model::ShardId id, shard_id_in(body));
  const auto at = std::ranges::find(cluster_info.shards, id, &ShardInfo::id);
  if (at == cluster_info.shards.end()) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("there is no shard {}: 'ostraka shard list' shows them", id.value()));
  }
  if (at->leader.is_none()) {
    return base::fail(base::ErrorCode::no_leader,
                      fmt::format("shard {} has no leader to carry out the request", id.value()));
  }
  return &*at;
}

}  // namespace

std::string ManualPlacement::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = store_.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
}

base::Result<model::NodeId> ManualPlacement::node_in(const std::string& body,
                                                     const char* key) const {
  const Json json = parse(body);
  const auto at = json.find(key);
  if (at == json.end() || !at->is_string()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' must be the name of a node", key));
  }
  const auto name = at->get<std::string>();
  const std::vector<model::Member>& members = store_.members();
  const auto member = std::ranges::find(members, name, &model::Member::name);
  if (name.empty() || member == members.end()) {
    return base::fail(base::ErrorCode::not_found, fmt::format("no node is named '{}'", name));
  }
  return member->id;
}

// "n1, n2 and n3"
std::string ManualPlacement::replica_nodes_of(const ShardInfo& shard) const {
  std::string names;
  for (std::size_t i = 0; i < shard.replicas.size(); ++i) {
    names += i == 0 ? "" : i + 1 == shard.replicas.size() ? " and " : ", ";
    names += name_of(shard.replicas[i].node);
  }
  return names;
}

base::Status ManualPlacement::check_target(model::NodeId node, const ClusterInfo& cluster_info,
                                           bool may_be_witness) const {
  const NodeInfo* target = find_node(cluster_info, node);
  if (target == nullptr || !target->alive || target->declared_dead) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' does not answer: start it first", name_of(node)));
  }
  if (model::is_witness(target->labels) && !may_be_witness) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' is a witness and takes no shards", name_of(node)));
  }
  if (target->draining) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{0}' is drained and takes no shards: 'ostraka node undrain "
                                  "{0}' lets it take shards again",
                                  name_of(node)));
  }
  return {};
}

// A shard that is missing another replica must be re-replicated first.
base::Status ManualPlacement::check_others(const ShardInfo& shard,
                                           const placement::ReplicaMove& move,
                                           const ClusterInfo& cluster_info) const {
  for (const ReplicaInfo& replica : shard.replicas) {
    const NodeInfo* node = find_node(cluster_info, replica.node);
    if (replica.voter && replica.node != move.from && (node == nullptr || !node->alive)) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("the replica of shard {} on '{}' does not answer: two replicas would be "
                      "moving at once; start that node, or move its replica first",
                      shard.id.value(), name_of(replica.node)));
    }
  }
  return {};
}

base::Status ManualPlacement::check_spread(const ShardInfo& shard,
                                           const placement::ReplicaMove& move,
                                           const ClusterInfo& cluster_info) const {
  std::vector<std::string> labels{"host"};
  const auto keyspace =
      std::ranges::find(cluster_info.keyspaces, shard.keyspace, &model::KeyspaceRecord::id);
  if (keyspace != cluster_info.keyspaces.end()) {
    labels.insert(labels.end(), keyspace->spread.begin(), keyspace->spread.end());
  }
  const auto value_of = [&cluster_info](model::NodeId id, const std::string& label) {
    const NodeInfo* node = find_node(cluster_info, id);
    const auto at = node == nullptr ? std::map<std::string, std::string>::const_iterator{}
                                    : node->labels.find(label);
    return node == nullptr || at == node->labels.end() ? std::string() : at->second;
  };
  if (keyspace != cluster_info.keyspaces.end() && !keyspace->zone_replicas.empty()) {
    std::erase(labels, model::kZoneLabel);
    if (value_of(move.from, model::kZoneLabel) != value_of(move.to, model::kZoneLabel)) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("'{}' is in another zone than '{}', and the keyspace fixes its "
                                    "replicas per zone; --force moves it anyway",
                                    name_of(move.to), name_of(move.from)));
    }
  }
  for (const std::string& label : labels) {
    const std::string there = value_of(move.to, label);
    for (const ReplicaInfo& replica : shard.replicas) {
      const bool shared = !there.empty() && replica.voter && replica.node != move.from &&
                          value_of(replica.node, label) == there;
      if (shared && value_of(move.from, label) != there) {
        return base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("'{}' and '{}' have the same {} '{}', so two replicas of the "
                                      "shard could be lost at once; --force moves it anyway",
                                      name_of(move.to), name_of(replica.node), label, there));
      }
    }
  }
  return {};
}

base::Duration ManualPlacement::age_of(const model::ManualPlacementRecord& order) const {
  const base::WallTime now = store_.find(model::kMetaShard)->log_time_now();
  const base::WallTime since = with_pin(order, false).since;
  return base::Duration::milliseconds(now.as_milliseconds() - since.as_milliseconds());
}

std::string ManualPlacement::text_of(const model::ManualPlacementRecord& order,
                                     const ShardInfo& shard) const {
  return to_text(
      Json{{"shard", shard.id.value()},
           {"from", name_of(order.from)},
           {"to", name_of(order.to)},
           {"state", order.state == model::ManualPlacementState::open   ? stage_of(order, shard)
                     : order.state == model::ManualPlacementState::done ? "done"
                                                                        : "failed"},
           {"text", order.reason},
           {"seconds", std::max<std::int64_t>(age_of(order).as_milliseconds(), 0) / 1000},
           {"bytes", shard.bytes},
           {"pin", pins(order)}});
}

std::string ManualPlacement::text_of(const model::Directory& directory,
                                     model::ShardId shard) const {
  const auto* move =
      find_order(directory, {.shard = shard, .kind = model::ManualPlacementKind::move});
  if (move != nullptr && move->state == model::ManualPlacementState::open) {
    return fmt::format("moved from {} to {}", name_of(move->from), name_of(move->to));
  }
  const auto* merge =
      find_order(directory, {.shard = shard, .kind = model::ManualPlacementKind::merge});
  return merge == nullptr || merge->state != model::ManualPlacementState::open
             ? ""
             : "to be merged with the shard before it";
}

std::string ManualPlacement::failure_of(const model::Directory& directory, model::ShardId shard) {
  const model::ManualPlacementRecord* latest = nullptr;
  for (const model::ManualPlacementKind kind :
       {model::ManualPlacementKind::move, model::ManualPlacementKind::merge}) {
    const auto* order = find_order(directory, {.shard = shard, .kind = kind});
    if (order != nullptr && order->state == model::ManualPlacementState::failed &&
        (latest == nullptr || latest->since < order->since)) {
      latest = order;
    }
  }
  if (latest == nullptr) {
    return {};
  }
  return (latest->id.kind == model::ManualPlacementKind::move ? "move failed: "
                                                              : "merge failed: ") +
         latest->reason;
}

model::ManualPlacementRecord ManualPlacement::ended(model::ManualPlacementRecord order,
                                                    model::ManualPlacementState state,
                                                    std::string reason) const {
  order.state = state;
  order.reason = std::move(reason);
  order.since = store_.find(model::kMetaShard)->log_time_now();
  return order;
}

model::ManualPlacementRecord ManualPlacement::order_of(model::ManualPlacementId id,
                                                       model::NodeId to) const {
  return {.id = id, .to = to, .since = store_.find(model::kMetaShard)->log_time_now()};
}

model::ManualPlacementRecord ManualPlacement::request_leader_transfer(model::ShardId shard,
                                                                      model::NodeId to,
                                                                      bool pin) const {
  return with_pin(order_of({.shard = shard, .kind = model::ManualPlacementKind::lead}, to), pin);
}

bool ManualPlacement::is_pinned(const model::Directory& directory, model::ShardId shard) {
  const auto* lead =
      find_order(directory, {.shard = shard, .kind = model::ManualPlacementKind::lead});
  return lead != nullptr && pins(*lead);
}

base::Result<DirectoryChange> ManualPlacement::unpin(const std::string& body,
                                                     const model::Directory& directory) {
  OSTRAKA_ASSIGN(const model::ShardId shard, shard_id_in(body));
  const auto* move =
      find_order(directory, {.shard = shard, .kind = model::ManualPlacementKind::move});
  if (!is_pinned(directory, shard) && (move == nullptr || !pins(*move))) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("shard {} is not pinned: 'ostraka shard list' shows which are", shard.value()));
  }
  DirectoryChange change;
  if (const auto* lead =
          find_order(directory, {.shard = shard, .kind = model::ManualPlacementKind::lead})) {
    change.remove(lead->id);
  }
  if (move != nullptr && move->state == model::ManualPlacementState::open) {
    change.put(with_pin(*move, false));
  } else if (move != nullptr) {
    change.remove(move->id);
  }
  return change;
}

base::Result<ManualPlacement::Answer> ManualPlacement::move(const std::string& body,
                                                            const model::Directory& directory,
                                                            const ClusterInfo& cluster_info) const {
  OSTRAKA_ASSIGN(const ShardInfo* const shard, shard_in(body, cluster_info));
  OSTRAKA_ASSIGN(const model::NodeId from, node_in(body, "from"));
  OSTRAKA_ASSIGN(const model::NodeId to, node_in(body, "to"));
  const Json json = parse(body);
  const bool begun = bool_field_or_false(json, "begun");
  const bool pin = bool_field_or_false(json, "pin");
  const model::ManualPlacementId id{.shard = shard->id, .kind = model::ManualPlacementKind::move};
  const model::ManualPlacementRecord* known = find_order(directory, id);
  const bool is_known = known != nullptr && known->from == from && known->to == to;
  if (is_known && (begun || known->state == model::ManualPlacementState::open)) {
    if (pin && !begun) {
      const model::ManualPlacementRecord pinning = with_pin(*known, true);
      return Answer{.text = text_of(pinning, *shard), .order = pinning};
    }
    return Answer{.text = text_of(*known, *shard)};
  }
  model::ManualPlacementRecord order = with_pin(order_of(id, to), pin && !begun);
  order.from = from;
  if (begun) {
    // The order has ended, and its record was replaced or has expired.
    const bool is_done = votes(*shard, to) && find_replica(*shard, from) == nullptr;
    order.state = is_done ? model::ManualPlacementState::done : model::ManualPlacementState::failed;
    order.reason = is_done ? "" : "another order for the shard took its place";
    return Answer{.text = text_of(order, *shard)};
  }
  if (known != nullptr && known->state == model::ManualPlacementState::open) {
    return base::fail(base::ErrorCode::busy,
                      fmt::format("shard {} is being moved from '{}' to '{}'", shard->id.value(),
                                  name_of(known->from), name_of(known->to)));
  }
  const placement::ReplicaMove wanted{.from = from, .to = to};
  OSTRAKA_TRY(check(*shard, wanted, cluster_info));
  if (!bool_field_or_false(json, "force")) {
    OSTRAKA_TRY(check_spread(*shard, wanted, cluster_info));
  }
  return Answer{.text = text_of(order, *shard), .order = order};
}

base::Status ManualPlacement::check(const ShardInfo& shard, const placement::ReplicaMove& move,
                                    const ClusterInfo& cluster_info) const {
  if (!votes(shard, move.from)) {
    return base::fail(base::ErrorCode::not_found,
                      fmt::format("'{}' has no replica of shard {}: its replicas are on {}",
                                  name_of(move.from), shard.id.value(), replica_nodes_of(shard)));
  }
  if (votes(shard, move.to)) {
    return base::fail(
        base::ErrorCode::already_exists,
        fmt::format("'{}' already has a replica of shard {}", name_of(move.to), shard.id.value()));
  }
  const auto zone_of = [&cluster_info](model::NodeId id) {
    const NodeInfo* const node = find_node(cluster_info, id);
    return node == nullptr ? std::string() : model::zone_in(node->labels);
  };
  const auto keyspace =
      std::ranges::find(cluster_info.keyspaces, shard.keyspace, &model::KeyspaceRecord::id);
  const bool is_known = keyspace != cluster_info.keyspaces.end();
  const bool moves_log = is_known && placement::is_log_zone(*keyspace, zone_of(move.from));
  OSTRAKA_TRY(check_target(move.to, cluster_info, moves_log));
  const std::string zone = zone_of(move.to);
  if (moves_log && zone != zone_of(move.from)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("a log-only replica stays in its zone, '{}'", zone_of(move.from)));
  }
  if (is_known && !moves_log && placement::is_excluded_zone(*keyspace, zone)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' is in zone '{}', which has only {} replicas of the shard",
                                  name_of(move.to), zone,
                                  keyspace->read_replicas.contains(zone) ? "read" : "log-only"));
  }
  return check_others(shard, move, cluster_info);
}

base::Result<ShardStep> ManualPlacement::transfer(const std::string& body,
                                                  const ClusterInfo& cluster_info) const {
  OSTRAKA_ASSIGN(const ShardInfo* const shard, shard_in(body, cluster_info));
  OSTRAKA_ASSIGN(const model::NodeId to, node_in(body, "to"));
  const std::uint64_t id = shard->id.value();
  if (shard->leader == to) {
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("'{}' already leads shard {}", name_of(to), id));
  }
  const ReplicaInfo* replica = find_replica(*shard, to);
  if (replica == nullptr) {
    return base::fail(base::ErrorCode::not_found,
                      fmt::format("'{0}' has no replica of shard {1}: its replicas are on {2}; "
                                  "'ostraka shard move {1} --from NODE --to {0}' gives it one",
                                  name_of(to), id, replica_nodes_of(*shard)));
  }
  OSTRAKA_TRY(check_target(to, cluster_info, /*may_be_witness=*/false));
  if (!replica->voter || !replica->caught_up) {
    return base::fail(
        base::ErrorCode::busy,
        fmt::format("the replica of shard {} on '{}' has not caught up: try again when it has", id,
                    name_of(to)));
  }
  if (!replica->fit && replica->log_only) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{}' has a log-only replica of shard {}, which cannot lead", name_of(to), id));
  }
  if (!replica->fit) {
    return base::fail(
        base::ErrorCode::busy,
        fmt::format("'{}' is not fit to lead: its disk is too slow, or damaged, or full",
                    name_of(to)));
  }
  const std::vector<model::Member>& members = store_.members();
  const auto member = std::ranges::find(members, to, &model::Member::id);
  return ShardStep{.kind = ShardStepKind::transfer,
                   .shard = shard->id,
                   .nodes = {{.node = to, .incarnation = member->incarnation}}};
}

// Returns the order as the directory should store it; unchanged while the move is in progress.
model::ManualPlacementRecord ManualPlacement::judge(const model::ManualPlacementRecord& order,
                                                    ShardInfo& shard,
                                                    const ClusterInfo& cluster_info) {
  const base::Instant now = executor_.now();
  const auto fail = [&order, this](std::string reason) {
    return ended(order, model::ManualPlacementState::failed, std::move(reason));
  };
  Watch& watch = watched_.try_emplace(order.id.shard, Watch{.answered = now}).first->second;
  const NodeInfo* target = find_node(cluster_info, order.to);
  watch.answered = target != nullptr && target->alive ? now : watch.answered;
  if (shard.leader.is_none() || shard.changing) {
    return order;  // undecided until a later round
  }
  if (votes(shard, order.to)) {
    if (find_replica(shard, order.from) == nullptr) {
      return ended(order, model::ManualPlacementState::done, {});
    }
    if (!watch.both_since.has_value()) {
      watch.both_since = now;  // both replicas exist during the membership change
    }
    return now - *watch.both_since <= kChange
               ? order
               : fail(fmt::format("'{}' took the place of another copy, which was lost; '{}' keeps "
                                  "its own",
                                  name_of(order.to), name_of(order.from)));
  }
  if (!votes(shard, order.from)) {
    return fail(
        fmt::format("'{}' gave its copy up meanwhile, to another node", name_of(order.from)));
  }
  if (target == nullptr || target->declared_dead || target->draining ||
      now - watch.answered > kManualMoveTimeout) {
    return fail(
        fmt::format("'{}' {}", name_of(order.to),
                    target != nullptr && target->draining ? "is drained" : "does not answer"));
  }
  shard.ordered = {.from = order.from, .to = order.to};
  shard.replicas_in_cooldown = true;
  return order;
}

bool ManualPlacement::follow_move(const model::ManualPlacementRecord& order,
                                  const model::Directory& directory,
                                  const model::ManualPlacementRecord& now,
                                  DirectoryChange& change) {
  if (now == order) {
    return false;
  }
  watched_.erase(order.id.shard);
  change.put(now);
  const bool pin = now.state == model::ManualPlacementState::done && pins(order) &&
                   !is_pinned(directory, order.id.shard);
  if (pin) {
    change.put(request_leader_transfer(order.id.shard, {}, true));
  }
  return pin;
}

void ManualPlacement::follow(const model::Directory& directory, ClusterInfo& cluster_info,
                             DirectoryChange& change) {
  any_ = false;
  if (directory.orders.empty()) {
    watched_.clear();
    return;
  }
  std::map<model::ShardId, ShardInfo*> shards;
  for (ShardInfo& shard : cluster_info.shards) {
    shards.emplace(shard.id, &shard);
  }
  // A pin on the left neighbour, the other shard of the merge, also counts.
  const auto meets_a_pin = [&](const ShardInfo* shard) {
    return is_pinned(directory, shard->id) ||
           (shard != cluster_info.shards.data() && is_pinned(directory, (shard - 1)->id));
  };
  model::ShardId just_pinned;
  for (const model::ManualPlacementRecord& order : directory.orders) {
    const auto at = shards.find(order.id.shard);
    ShardInfo* shard = at == shards.end() ? nullptr : at->second;
    const bool merges = order.id.kind == model::ManualPlacementKind::merge &&
                        order.state == model::ManualPlacementState::open;
    if (shard == nullptr) {
      change.remove(order.id);  // the shard was merged, or its keyspace dropped
      continue;
    }
    if (shard->id == just_pinned) {
      continue;  // the expiry of the old leadership order must not remove the pin
    }
    if (order.id.kind == model::ManualPlacementKind::move &&
        order.state == model::ManualPlacementState::open) {
      if (follow_move(order, directory, judge(order, *shard, cluster_info), change)) {
        just_pinned = shard->id;
      }
      any_ = true;
    } else if (pins(order)) {
      shard->replicas_in_cooldown = true;
      shard->leader_in_cooldown = true;
      shard->pinned_leader = order.to;
    } else if (merges && meets_a_pin(shard)) {
      change.put(
          ended(order, model::ManualPlacementState::failed, "one of the two shards was pinned"));
    } else if (merges && is_copied_or_closed(directory, shard->keyspace)) {
      change.put(ended(order, model::ManualPlacementState::failed,
                       "the keyspace's data is moving, or has moved, to other shards"));
    } else if (merges && age_of(order) > kMergeLimit) {
      change.put(ended(order, model::ManualPlacementState::failed,
                       "the replicas of both shards were not on the same healthy nodes within "
                       "ten minutes"));
    } else if (merges) {
      shard->joins = true;
      any_ = true;
    } else if (age_of(order) > kRest) {
      change.remove(order.id);
    } else if (order.id.kind == model::ManualPlacementKind::lead) {
      shard->leader_in_cooldown = shard->leader == order.to;
    } else if (order.id.kind == model::ManualPlacementKind::move &&
               order.state == model::ManualPlacementState::done) {
      shard->replicas_in_cooldown = true;
    }
  }
}

void ManualPlacement::forget() {
  watched_.clear();
  any_ = false;
}

}  // namespace ostraka::cluster
