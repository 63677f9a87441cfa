#include "cluster/controller/shard_orders.h"

#include "cluster/json_fields.h"
#include "cluster/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;
using placement::NodePicture;
using placement::Picture;
using placement::ReplicaPicture;
using placement::ShardPicture;

constexpr base::Duration kRest = base::Duration::seconds(3600);
// An order to merge fails after this: the replicas cannot be brought together.
constexpr base::Duration kMergeLimit = base::Duration::seconds(600);
// A target that is silent for longer ends the order.
constexpr base::Duration kOrderPatience = base::Duration::seconds(30);
constexpr base::Duration kChange = base::Duration::seconds(5);
// Added to the time of an order that pins. A program that knows no pins reads a rest that begins in
// a hundred million years and keeps it, so they need no cluster version.
constexpr std::int64_t kPinned = std::int64_t{1} << 62;

bool pins(const model::OrderRecord& order) { return order.since.as_milliseconds() >= kPinned; }

model::OrderRecord with_pin(model::OrderRecord order, bool pin) {
  const std::int64_t since = order.since.as_milliseconds() - (pins(order) ? kPinned : 0);
  order.since = base::WallTime::from_milliseconds(since + (pin ? kPinned : 0));
  return order;
}

Json parse(const std::string& body) { return parse_flat(body); }

const NodePicture* find_node(const Picture& picture, model::NodeId node) {
  const auto at = std::ranges::find(picture.nodes, node, &NodePicture::id);
  return at == picture.nodes.end() ? nullptr : &*at;
}

const ReplicaPicture* find_replica(const ShardPicture& shard, model::NodeId node) {
  const auto at = std::ranges::find(shard.replicas, node, &ReplicaPicture::node);
  return at == shard.replicas.end() ? nullptr : &*at;
}

bool votes(const ShardPicture& shard, model::NodeId node) {
  const ReplicaPicture* replica = find_replica(shard, node);
  return replica != nullptr && replica->voter;
}

const model::OrderRecord* find_order(const model::Directory& directory, model::OrderId id) {
  const auto at = std::ranges::lower_bound(directory.orders, id, {}, &model::OrderRecord::id);
  return at == directory.orders.end() || at->id != id ? nullptr : &*at;
}

// Of a move that is not over, by what is there.
const char* stage_of(const model::OrderRecord& order, const ShardPicture& shard) {
  const ReplicaPicture* copy = find_replica(shard, order.to);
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

base::Result<const ShardPicture*> shard_in(const std::string& body, const Picture& picture) {
  OSTRAKA_ASSIGN(const model::ShardId id, shard_id_in(body));
  const auto at = std::ranges::find(picture.shards, id, &ShardPicture::id);
  if (at == picture.shards.end()) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("there is no shard {}: 'ostraka shard list' shows them", id.value()));
  }
  if (at->leader.is_none()) {
    return base::fail(base::ErrorCode::no_leader,
                      fmt::format("shard {} has no leader that could do it", id.value()));
  }
  return &*at;
}

}  // namespace

std::string ShardOrders::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = store_.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
}

base::Result<model::NodeId> ShardOrders::node_in(const std::string& body, const char* key) const {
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
std::string ShardOrders::holders_of(const ShardPicture& shard) const {
  std::string names;
  for (std::size_t i = 0; i < shard.replicas.size(); ++i) {
    names += i == 0 ? "" : i + 1 == shard.replicas.size() ? " and " : ", ";
    names += name_of(shard.replicas[i].node);
  }
  return names;
}

base::Status ShardOrders::check_target(model::NodeId node, const Picture& picture) const {
  const NodePicture* target = find_node(picture, node);
  if (target == nullptr || !target->alive || target->given_up) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' does not answer: start it first", name_of(node)));
  }
  if (target->draining) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{0}' is drained, everything leaves it: 'ostraka node undrain {0}' "
                    "lets it take shards again",
                    name_of(node)));
  }
  return {};
}

// While another copy is missing, the shard needs that one first.
base::Status ShardOrders::check_others(const ShardPicture& shard, const placement::CopyMove& move,
                                       const Picture& picture) const {
  for (const ReplicaPicture& replica : shard.replicas) {
    const NodePicture* node = find_node(picture, replica.node);
    if (replica.voter && replica.node != move.from && (node == nullptr || !node->alive)) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("the copy of shard {} on '{}' does not answer: two would be on "
                                    "their way at once; start that node, or move its copy first",
                                    shard.id.value(), name_of(replica.node)));
    }
  }
  return {};
}

base::Status ShardOrders::check_spread(const ShardPicture& shard, const placement::CopyMove& move,
                                       const Picture& picture) const {
  std::vector<std::string> labels{"host"};
  const auto keyspace =
      std::ranges::find(picture.keyspaces, shard.keyspace, &model::KeyspaceRecord::id);
  if (keyspace != picture.keyspaces.end()) {
    labels.insert(labels.end(), keyspace->spread.begin(), keyspace->spread.end());
  }
  const auto value_of = [&picture](model::NodeId id, const std::string& label) {
    const NodePicture* node = find_node(picture, id);
    const auto at = node == nullptr ? std::map<std::string, std::string>::const_iterator{}
                                    : node->labels.find(label);
    return node == nullptr || at == node->labels.end() ? std::string() : at->second;
  };
  for (const std::string& label : labels) {
    const std::string there = value_of(move.to, label);
    for (const ReplicaPicture& replica : shard.replicas) {
      const bool shared = !there.empty() && replica.voter && replica.node != move.from &&
                          value_of(replica.node, label) == there;
      if (shared && value_of(move.from, label) != there) {
        return base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("'{}' and '{}' have the same {} '{}', and two copies of the "
                                      "shard could be lost at once; --force moves it all the same",
                                      name_of(move.to), name_of(replica.node), label, there));
      }
    }
  }
  return {};
}

base::Duration ShardOrders::age_of(const model::OrderRecord& order) const {
  const base::WallTime now = store_.find(model::kHomeShard)->log_time_now();
  const base::WallTime since = with_pin(order, false).since;
  return base::Duration::milliseconds(now.as_milliseconds() - since.as_milliseconds());
}

std::string ShardOrders::text_of(const model::OrderRecord& order, const ShardPicture& shard) const {
  return to_text(
      Json{{"shard", shard.id.value()},
           {"from", name_of(order.from)},
           {"to", name_of(order.to)},
           {"state", order.state == model::OrderState::open   ? stage_of(order, shard)
                     : order.state == model::OrderState::done ? "done"
                                                              : "failed"},
           {"text", order.reason},
           {"seconds", std::max<std::int64_t>(age_of(order).as_milliseconds(), 0) / 1000},
           {"bytes", shard.bytes},
           {"pin", pins(order)}});
}

std::string ShardOrders::text_of(const model::Directory& directory, model::ShardId shard) const {
  const auto* move = find_order(directory, {.shard = shard, .kind = model::OrderKind::move});
  if (move != nullptr && move->state == model::OrderState::open) {
    return fmt::format("moved from {} to {}", name_of(move->from), name_of(move->to));
  }
  const auto* merge = find_order(directory, {.shard = shard, .kind = model::OrderKind::merge});
  return merge == nullptr || merge->state != model::OrderState::open
             ? ""
             : "to be merged with the shard before it";
}

std::string ShardOrders::failure_of(const model::Directory& directory, model::ShardId shard) {
  const model::OrderRecord* latest = nullptr;
  for (const model::OrderKind kind : {model::OrderKind::move, model::OrderKind::merge}) {
    const auto* order = find_order(directory, {.shard = shard, .kind = kind});
    if (order != nullptr && order->state == model::OrderState::failed &&
        (latest == nullptr || latest->since < order->since)) {
      latest = order;
    }
  }
  if (latest == nullptr) {
    return {};
  }
  return (latest->id.kind == model::OrderKind::move ? "move failed: " : "merge failed: ") +
         latest->reason;
}

model::OrderRecord ShardOrders::ended(model::OrderRecord order, model::OrderState state,
                                      std::string reason) const {
  order.state = state;
  order.reason = std::move(reason);
  order.since = store_.find(model::kHomeShard)->log_time_now();
  return order;
}

model::OrderRecord ShardOrders::order_of(model::OrderId id, model::NodeId to) const {
  return {.id = id, .to = to, .since = store_.find(model::kHomeShard)->log_time_now()};
}

model::OrderRecord ShardOrders::order_to_lead(model::ShardId shard, model::NodeId to,
                                              bool pin) const {
  return with_pin(order_of({.shard = shard, .kind = model::OrderKind::lead}, to), pin);
}

bool ShardOrders::is_pinned(const model::Directory& directory, model::ShardId shard) {
  const auto* lead = find_order(directory, {.shard = shard, .kind = model::OrderKind::lead});
  return lead != nullptr && pins(*lead);
}

base::Result<DirectoryChange> ShardOrders::unpin(const std::string& body,
                                                 const model::Directory& directory) {
  OSTRAKA_ASSIGN(const model::ShardId shard, shard_id_in(body));
  const auto* move = find_order(directory, {.shard = shard, .kind = model::OrderKind::move});
  if (!is_pinned(directory, shard) && (move == nullptr || !pins(*move))) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("shard {} is not pinned: 'ostraka shard list' shows which are", shard.value()));
  }
  DirectoryChange change;
  if (const auto* lead = find_order(directory, {.shard = shard, .kind = model::OrderKind::lead})) {
    change.remove(lead->id);
  }
  if (move != nullptr && move->state == model::OrderState::open) {
    change.put(with_pin(*move, false));
  } else if (move != nullptr) {
    change.remove(move->id);
  }
  return change;
}

base::Result<ShardOrders::Answer> ShardOrders::move(const std::string& body,
                                                    const model::Directory& directory,
                                                    const Picture& picture) const {
  OSTRAKA_ASSIGN(const ShardPicture* const shard, shard_in(body, picture));
  OSTRAKA_ASSIGN(const model::NodeId from, node_in(body, "from"));
  OSTRAKA_ASSIGN(const model::NodeId to, node_in(body, "to"));
  const Json json = parse(body);
  const bool begun = flag_in(json, "begun");
  const bool pin = flag_in(json, "pin");
  const model::OrderId id{.shard = shard->id, .kind = model::OrderKind::move};
  const model::OrderRecord* known = find_order(directory, id);
  const bool is_known = known != nullptr && known->from == from && known->to == to;
  if (is_known && (begun || known->state == model::OrderState::open)) {
    if (pin && !begun) {
      const model::OrderRecord pinning = with_pin(*known, true);
      return Answer{.text = text_of(pinning, *shard), .order = pinning};
    }
    return Answer{.text = text_of(*known, *shard)};
  }
  model::OrderRecord order = with_pin(order_of(id, to), pin && !begun);
  order.from = from;
  if (begun) {
    // It ended, and another order took its place or an hour has passed.
    const bool is_done = votes(*shard, to) && find_replica(*shard, from) == nullptr;
    order.state = is_done ? model::OrderState::done : model::OrderState::failed;
    order.reason = is_done ? "" : "another order for the shard took its place";
    return Answer{.text = text_of(order, *shard)};
  }
  if (known != nullptr && known->state == model::OrderState::open) {
    return base::fail(base::ErrorCode::busy,
                      fmt::format("shard {} is on its way from '{}' to '{}'", shard->id.value(),
                                  name_of(known->from), name_of(known->to)));
  }
  const placement::CopyMove wanted{.from = from, .to = to};
  OSTRAKA_TRY(check(*shard, wanted, picture));
  if (!flag_in(json, "force")) {
    OSTRAKA_TRY(check_spread(*shard, wanted, picture));
  }
  return Answer{.text = text_of(order, *shard), .order = order};
}

base::Status ShardOrders::check(const ShardPicture& shard, const placement::CopyMove& move,
                                const Picture& picture) const {
  if (!votes(shard, move.from)) {
    return base::fail(base::ErrorCode::not_found,
                      fmt::format("'{}' has no copy of shard {}: {} have", name_of(move.from),
                                  shard.id.value(), holders_of(shard)));
  }
  if (votes(shard, move.to)) {
    return base::fail(
        base::ErrorCode::already_exists,
        fmt::format("'{}' has a copy of shard {} already", name_of(move.to), shard.id.value()));
  }
  OSTRAKA_TRY(check_target(move.to, picture));
  return check_others(shard, move, picture);
}

base::Result<ShardStep> ShardOrders::transfer(const std::string& body,
                                              const Picture& picture) const {
  OSTRAKA_ASSIGN(const ShardPicture* const shard, shard_in(body, picture));
  OSTRAKA_ASSIGN(const model::NodeId to, node_in(body, "to"));
  const std::uint64_t id = shard->id.value();
  if (shard->leader == to) {
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("'{}' leads shard {} already", name_of(to), id));
  }
  const ReplicaPicture* replica = find_replica(*shard, to);
  if (replica == nullptr) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("'{0}' has no copy of shard {1}: {2} have; 'ostraka shard move {1} "
                    "--from NODE --to {0}' gives it one",
                    name_of(to), id, holders_of(*shard)));
  }
  OSTRAKA_TRY(check_target(to, picture));
  if (!replica->voter || !replica->caught_up) {
    return base::fail(base::ErrorCode::busy,
                      fmt::format("the copy of shard {} on '{}' has not caught up: ask again when "
                                  "it has",
                                  id, name_of(to)));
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

// As the directory is to have it: as it was while it goes on.
model::OrderRecord ShardOrders::judge(const model::OrderRecord& order, ShardPicture& shard,
                                      const Picture& picture) {
  const base::Instant now = executor_.now();
  const auto fail = [&order, this](std::string reason) {
    return ended(order, model::OrderState::failed, std::move(reason));
  };
  Watch& watch = watched_.try_emplace(order.id.shard, Watch{.answered = now}).first->second;
  const NodePicture* target = find_node(picture, order.to);
  watch.answered = target != nullptr && target->alive ? now : watch.answered;
  if (shard.leader.is_none() || shard.changing) {
    return order;  // the next look tells more
  }
  if (votes(shard, order.to)) {
    if (find_replica(shard, order.from) == nullptr) {
      return ended(order, model::OrderState::done, {});
    }
    if (!watch.both_since.has_value()) {
      watch.both_since = now;  // in the middle of the change both are there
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
  if (target == nullptr || target->given_up || target->draining ||
      now - watch.answered > kOrderPatience) {
    return fail(
        fmt::format("'{}' {}", name_of(order.to),
                    target != nullptr && target->draining ? "is drained" : "does not answer"));
  }
  shard.ordered = {.from = order.from, .to = order.to};
  shard.copies_rest = true;
  return order;
}

bool ShardOrders::follow_move(const model::OrderRecord& order, const model::Directory& directory,
                              const model::OrderRecord& now, DirectoryChange& change) {
  if (now == order) {
    return false;
  }
  watched_.erase(order.id.shard);
  change.put(now);
  const bool pin =
      now.state == model::OrderState::done && pins(order) && !is_pinned(directory, order.id.shard);
  if (pin) {
    change.put(order_to_lead(order.id.shard, {}, true));
  }
  return pin;
}

void ShardOrders::follow(const model::Directory& directory, Picture& picture,
                         DirectoryChange& change) {
  any_ = false;
  if (directory.orders.empty()) {
    watched_.clear();
    return;
  }
  std::map<model::ShardId, ShardPicture*> shards;
  for (ShardPicture& shard : picture.shards) {
    shards.emplace(shard.id, &shard);
  }
  // The shard before it, with which it would be merged, counts as well.
  const auto meets_a_pin = [&](const ShardPicture* shard) {
    return is_pinned(directory, shard->id) ||
           (shard != picture.shards.data() && is_pinned(directory, (shard - 1)->id));
  };
  model::ShardId just_pinned;
  for (const model::OrderRecord& order : directory.orders) {
    const auto at = shards.find(order.id.shard);
    ShardPicture* shard = at == shards.end() ? nullptr : at->second;
    const bool merges =
        order.id.kind == model::OrderKind::merge && order.state == model::OrderState::open;
    if (shard == nullptr) {
      change.remove(order.id);  // it was merged, or its keyspace dropped
      continue;
    }
    if (shard->id == just_pinned) {
      continue;  // its old order to lead must not take the pin with it when it ends
    }
    if (order.id.kind == model::OrderKind::move && order.state == model::OrderState::open) {
      if (follow_move(order, directory, judge(order, *shard, picture), change)) {
        just_pinned = shard->id;
      }
      any_ = true;
    } else if (pins(order)) {
      shard->copies_rest = true;
      shard->leader_rests = true;
      shard->pinned_leader = order.to;
    } else if (merges && meets_a_pin(shard)) {
      change.put(ended(order, model::OrderState::failed, "one of the two shards was pinned"));
    } else if (merges && age_of(order) > kMergeLimit) {
      change.put(ended(order, model::OrderState::failed,
                       "the replicas of both shards were not on the same healthy nodes within "
                       "ten minutes"));
    } else if (merges) {
      shard->joins = true;
      any_ = true;
    } else if (age_of(order) > kRest) {
      change.remove(order.id);
    } else if (order.id.kind == model::OrderKind::lead) {
      shard->leader_rests = shard->leader == order.to;
    } else if (order.id.kind == model::OrderKind::move && order.state == model::OrderState::done) {
      shard->copies_rest = true;
    }
  }
}

void ShardOrders::forget() {
  watched_.clear();
  any_ = false;
}

}  // namespace ostraka::cluster
