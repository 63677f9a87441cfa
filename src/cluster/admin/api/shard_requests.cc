#include "cluster/admin/api/shard_requests.h"

#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/directory/key_text.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/migration/migration_manager.h"
#include "codec/cluster/position.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <utility>

namespace ostraka::admin {
namespace {

// A number is a slot. Any other text is a key, if the keyspace may split a slot. Empty: neither.
std::string position_among_slots(const nlohmann::ordered_json& at,
                                 const model::ShardBounds& bounds) {
  const std::string text = at.is_string() ? at.get<std::string>() : at.dump();
  std::uint32_t slot = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), slot);
  if (error == std::errc() && end == text.data() + text.size()) {
    return codec::slot_begin(slot);
  }
  std::string position;
  if (const auto key = cluster::key_from_json(at); key.has_value() && bounds.splits_tags) {
    codec::append_position(position, model::Partition::slots, *key);
  }
  return position;
}

using Json = nlohmann::ordered_json;

base::Status check_can_split(const model::Directory& directory, const model::ShardRecord& shard) {
  if (shard.primary_config) {
    return cluster::unsupported_for_primary_backup(shard.id, "split");
  }
  return cluster::check_not_etcd_shard(directory, shard);
}

}  // namespace

std::string ShardRequests::activity_of(model::ShardId shard,
                                       const model::Directory& directory) const {
  if (std::string merge = parts_.merge_controller.activity_of(shard); !merge.empty()) {
    return merge;
  }
  std::string text = parts_.orders.text_of(directory, shard);
  if (const cluster::ReceivedShardReport* heard = parts_.reports.recent_report(shard);
      heard != nullptr && text.empty()) {
    for (const cluster::ReportedReplica& copy : heard->report.replicas) {
      if (!copy.votes && !copy.is_current) {  // a learner that has caught up may be a read replica
        text += (text.empty() ? "copied to " : ",") + context_.name_of(copy.node);
      }
    }
  }
  return text;
}

void ShardRequests::list_shards(const std::string& /*body*/, cluster::ReadDirectory now,
                                OnReply on_reply) {
  Json list = Json::array();
  for (const model::ShardRecord& shard : now.directory.shards) {
    if (shard.expected && !list.empty()) {  // its parent precedes it
      list.back()["doing"] = fmt::format("split, gives {}", shard.id.value());
    }
    if (shard.expected || shard.merged) {
      continue;
    }
    const auto keyspace = std::ranges::find(now.directory.keyspaces, shard.bounds.keyspace,
                                            &model::KeyspaceRecord::id);
    const cluster::ReceivedShardReport* heard = parts_.reports.recent_report(shard.id);
    const bool has_report = heard != nullptr;
    const cluster::NodeReport* leader = has_report ? parts_.nodes.of(heard->leader) : nullptr;
    const bool is_hot = leader != nullptr && leader->hot_keys.contains(shard.id);
    Json replicas = Json::array();
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      replicas.push_back(context_.name_of(replica_node.node));
    }
    list.push_back(
        {{"id", shard.id.value()},
         {"keyspace", keyspace == now.directory.keyspaces.end() ? "" : keyspace->name},
         {"range", cluster::range_text(shard.bounds)},
         {"epoch", shard.bounds.epoch.value()},
         {"leader", has_report ? Json(context_.name_of(heard->leader)) : Json()},
         {"copies", std::move(replicas)},
         {"operations", has_report ? Json(heard->report.operations) : Json()},
         {"bytes", has_report ? Json(heard->report.bytes) : Json()},
         {"hot_key", is_hot ? Json(cluster::printable(leader->hot_keys.at(shard.id))) : Json()},
         {"pinned", cluster::ManualPlacement::is_pinned(now.directory, shard.id)},
         {"doing", activity_of(shard.id, now.directory)}});
    if (std::string failure = cluster::ManualPlacement::failure_of(now.directory, shard.id);
        !failure.empty()) {
      list.back()["failure"] = std::move(failure);
    }
    cluster::add_primary_config(
        shard, [this](model::NodeId node) { return context_.name_of(node); }, list.back());
  }
  on_reply(cluster::to_text(Json{{"shards", std::move(list)}}));
}

// {"shard":ID, "at":KEY or slot}. Without "at", splits where the load is halved.
void ShardRequests::split(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto refuse = [&on_reply](base::ErrorCode code, std::string text) {
    on_reply(base::fail(code, std::move(text)));
  };
  const auto id = json.is_object() ? json.find("shard") : json.end();
  if (!json.is_object() || id == json.end() || !id->is_number_unsigned()) {
    refuse(base::ErrorCode::invalid_argument, "'shard' must be the number of a shard");
    return;
  }
  const auto parent = std::ranges::find(
      now.directory.shards, model::ShardId(id->get<std::uint64_t>()), &model::ShardRecord::id);
  if (parent == now.directory.shards.end() || parent->expected || parent->merged) {
    refuse(base::ErrorCode::not_found, fmt::format("there is no shard {}", id->dump()));
    return;
  }
  if (base::Status can = check_can_split(now.directory, *parent); !can.has_value()) {
    on_reply(std::unexpected(std::move(can).error()));
    return;
  }
  std::string position;
  if (const auto at = json.find("at"); at == json.end()) {
    const auto heard = parts_.reports.heard().find(parent->id);
    position = heard == parts_.reports.heard().end() ? "" : heard->second.report.split_at;
  } else if (parent->bounds.partition == model::Partition::slots) {
    position = position_among_slots(*at, parent->bounds);
  } else if (parent->bounds.partition == model::Partition::range) {
    position = cluster::key_from_json(*at).value_or("");
  }
  if (position <= parent->bounds.lower || !parent->bounds.holds(position)) {
    refuse(base::ErrorCode::invalid_argument,
           fmt::format("'at' must be the split point: a {} inside {}",
                       parent->bounds.partition == model::Partition::slots ? "slot" : "key",
                       cluster::range_text(parent->bounds)));
    return;
  }
  if (base::Status whole = cluster::check_split_point(parent->bounds.partition, position);
      !whole.has_value() && !parent->bounds.splits_tags) {
    on_reply(std::unexpected(std::move(whole).error()));
    return;
  }
  if (base::Status still = cluster::check_fences(now.directory, parent->id, /*merges=*/false);
      !still.has_value()) {
    on_reply(std::unexpected(std::move(still).error()));
    return;
  }
  const bool is_being_split =
      std::ranges::any_of(now.directory.shards, [&parent](const model::ShardRecord& shard) {
        return shard.expected && parent->bounds.keyspace == shard.bounds.keyspace &&
               parent->bounds.holds(shard.bounds.lower);
      });
  if (is_being_split) {
    refuse(base::ErrorCode::busy, "the shard is already being split");
    return;
  }
  cluster::DirectoryChange change;
  const model::ShardRecord child =
      cluster::expect_split(now.directory, *parent, std::move(position));
  change.put(child);
  context_.write(change, now,
                 cluster::to_text(Json{{"shard", parent->id.value()}, {"new", child.id.value()}}),
                 std::move(on_reply));
}

// Older members could not decode the order's directory record.
base::Status ShardRequests::check_orders() const {
  return parts_.store.find(model::kMetaShard)->cluster_version() >=
                 model::kClusterVersionManualPlacement
             ? base::Status()
             : base::fail(base::ErrorCode::unsupported,
                          "manual shard moves and merges need cluster version 3: upgrade every "
                          "node, and see --raise-version-after");
}

void ShardRequests::keep(const model::ManualPlacementRecord& order,
                         const cluster::ReadDirectory& now, std::string answer, OnReply on_reply) {
  cluster::DirectoryChange change;
  change.put(order);
  context_.write(change, now, std::move(answer), std::move(on_reply));
}

void ShardRequests::merge(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const base::Status can = check_orders();
  const base::Result<model::ShardId> right =
      can.has_value() ? parts_.merge_controller.neighbour(body, now.directory)
                      : std::unexpected(can.error());
  if (!right.has_value()) {
    on_reply(std::unexpected(right.error()));
    return;
  }
  if (!model::descriptor_of(*right).can_split_and_merge) {
    on_reply(cluster::unsupported_for_primary_backup(*right, "merged"));
    return;
  }
  if (base::Status still = cluster::check_fences(now.directory, *right, /*merges=*/true);
      !still.has_value()) {
    on_reply(std::unexpected(std::move(still).error()));
    return;
  }
  for (const model::ShardId shard :
       {model::ShardId(cluster::number_field_or_zero(cluster::parse_flat(body), "shard")),
        *right}) {
    if (cluster::ManualPlacement::is_pinned(now.directory, shard)) {
      on_reply(base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("shard {0} is pinned: 'ostraka shard unpin {0}' first", shard.value())));
      return;
    }
  }
  keep(parts_.orders.order_of({.shard = *right, .kind = model::ManualPlacementKind::merge}), now,
       cluster::to_text(
           Json{{"shard", cluster::parse_flat(body)["shard"]}, {"merged", right->value()}}),
       std::move(on_reply));
}

void ShardRequests::move(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const base::Status can = check_orders();
  base::Result<cluster::ManualPlacement::Answer> answer =
      can.has_value() ? parts_.orders.move(body, now.directory,
                                           parts_.controller.cluster_info_of(now.directory))
                      : std::unexpected(can.error());
  if (!answer.has_value()) {
    on_reply(std::unexpected(std::move(answer).error()));
  } else if (!answer->order.has_value()) {
    on_reply(std::move(answer->text));
  } else {
    keep(*answer->order, now, std::move(answer->text), std::move(on_reply));
  }
}

void ShardRequests::transfer(const std::string& body, cluster::ReadDirectory now,
                             OnReply on_reply) {
  const base::Status can = check_orders();
  const base::Result<cluster::ShardStep> step =
      can.has_value()
          ? parts_.orders.transfer(body, parts_.controller.cluster_info_of(now.directory))
          : std::unexpected(can.error());
  if (!step.has_value() && step.error().code == base::ErrorCode::already_exists &&
      cluster::bool_field_or_false(cluster::parse_flat(body), "pin")) {
    pin_leader(body, std::move(now), std::move(on_reply));  // pins the current placement
    return;
  }
  if (!step.has_value()) {
    on_reply(std::unexpected(step.error()));
    return;
  }
  parts_.controller.ask(*step, [this, alive = std::weak_ptr<bool>(alive_), body,
                                done = std::move(on_reply)](base::Status status) mutable {
    if (!status.has_value() || alive.expired()) {
      done(std::unexpected(status.has_value() ? base::Error{base::ErrorCode::shutting_down, {}}
                                              : std::move(status).error()));
      return;
    }
    context_.attempt(std::bind_front(&ShardRequests::pin_leader, this), body, std::move(done));
  });
}

// Records a completed transfer, so that balancing leaves the leadership in place.
void ShardRequests::pin_leader(const std::string& body, cluster::ReadDirectory now,
                               OnReply on_reply) {
  const Json json = cluster::parse_flat(body);
  const model::ShardId shard(json["shard"].get<std::uint64_t>());
  const auto name = json["to"].get<std::string>();
  const std::vector<model::Member>& members = parts_.store.members();
  const auto leader = std::ranges::find(members, name, &model::Member::name);
  if (leader == members.end()) {
    on_reply(base::fail(base::ErrorCode::not_found, fmt::format("no node is named '{}'", name)));
    return;
  }
  const bool pin = cluster::bool_field_or_false(json, "pin") ||
                   cluster::ManualPlacement::is_pinned(now.directory, shard);
  keep(parts_.orders.request_leader_transfer(shard, leader->id, pin), now,
       cluster::to_text(Json{{"shard", shard.value()}, {"leader", name}, {"pin", pin}}),
       std::move(on_reply));
}

void ShardRequests::unpin(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const base::Result<cluster::DirectoryChange> change =
      cluster::ManualPlacement::unpin(body, now.directory);
  if (!change.has_value()) {
    on_reply(std::unexpected(change.error()));
    return;
  }
  context_.write(
      *change, now,
      cluster::to_text(Json{{"shard", cluster::parse_flat(body)["shard"]}, {"pin", false}}),
      std::move(on_reply));
}

void ShardRequests::recover(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const placement::ClusterInfo cluster_info = parts_.controller.cluster_info_of(now.directory);
  parts_.recovery.handle(
      body, std::move(now), cluster_info,
      [this](model::NodeId node) { return parts_.controller.silence_duration(node); },
      [this, alive = std::weak_ptr<bool>(alive_),
       done = std::move(on_reply)](base::Result<std::string> answer) mutable {
        if (!alive.expired()) {
          parts_.controller.hurry();
        }
        done(std::move(answer));
      });
}

}  // namespace ostraka::admin
