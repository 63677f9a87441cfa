// Administrative requests about shards: list, split, merge, move, leadership transfer and unsafe
// recovery.
#include "cluster/admin/api/handlers.h"
#include "cluster/admin/api/loss_advice.h"
#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/directory/key_text.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/migration/migration_manager.h"
#include "cluster/version_check.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/replication_descriptor.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <utility>
#include <vector>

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

bool is_inside(const model::ShardBounds& bounds, const std::string& position) {
  return position > bounds.lower && bounds.holds(position);
}

std::uint32_t slot_at(base::ByteView position, std::uint32_t otherwise) {
  return position.size() < codec::kSlotBytes
             ? otherwise
             : (static_cast<std::uint32_t>(static_cast<unsigned char>(position[0])) << 8U) |
                   static_cast<unsigned char>(position[1]);
}

// The positions of evenly spaced keys of the shard, in order. The leader samples the keys of a
// large shard by itself, so this reads only for a short time.
port::Task<base::Result<std::vector<std::string>>> spaced_keys(RequestContext* context,
                                                               model::ShardBounds bounds) {
  constexpr std::size_t kKeptMax = 256;
  constexpr std::int64_t kKeysPerPage = 1000;
  const router::ShardClient client(context->parts().router);
  const base::Instant deadline = context->parts().executor.now() + base::Duration::seconds(2);
  std::vector<std::string> kept;
  std::size_t seen = 0;
  std::size_t stride = 1;
  for (std::string from = bounds.lower; context->parts().executor.now() < deadline;) {
    const codec::Operation scan{.code = codec::OpCode::scan,
                                .keyspace = bounds.keyspace,
                                .number = kKeysPerPage,
                                .key = from,
                                .key2 = bounds.upper};
    const router::ShardClient::Results page = co_await client.call(scan, deadline);
    codec::ResultReader reader(page.has_value() ? base::ByteView(*page) : base::ByteView());
    codec::ResultValue next;
    codec::ResultValue item;
    if (!reader.take(item) || !reader.take(next) || !reader.take(item)) {
      break;
    }
    while (reader.take(item)) {
      if (seen++ % stride == 0) {
        codec::append_position(kept.emplace_back(), bounds.partition, item.bytes);
      }
      if (kept.size() == kKeptMax) {
        for (std::size_t i = 1; i < kKeptMax / 2; ++i) {
          kept[i] = std::move(kept[2 * i]);
        }
        kept.resize(kKeptMax / 2);
        stride *= 2;
      }
    }
    from = next.bytes;
    if (next.kind == codec::ValueKind::nil || !bounds.holds(from)) {
      co_return kept;
    }
  }
  co_return base::fail(base::ErrorCode::busy,
                       "the middle of the shard is not known yet: try again in half a minute, or "
                       "name the first key of the new shard");
}

// The position that halves the load, or else the slots, or else the keys.
port::Task<base::Result<std::string>> middle_of(RequestContext* context, model::ShardRecord shard) {
  const model::ShardBounds& bounds = shard.bounds;
  const auto& reports = context->parts().reports.heard();
  if (const auto heard = reports.find(shard.id);
      heard != reports.end() && is_inside(bounds, heard->second.report.split_at)) {
    co_return heard->second.report.split_at;
  }
  if (bounds.partition == model::Partition::slots) {
    std::string position =
        codec::slot_begin((slot_at(bounds.lower, 0) + slot_at(bounds.upper, codec::kSlots)) / 2);
    if (is_inside(bounds, position)) {
      co_return position;
    }
  }
  OSTRAKA_CO_ASSIGN(const std::vector<std::string> keys, co_await spaced_keys(context, bounds));
  for (std::size_t i = keys.size() / 2; i < keys.size(); ++i) {
    const base::ByteView cut = codec::split_point_before(bounds.partition, keys[i]);
    if (cut > keys.front()) {
      co_return std::string(cut);
    }
    if (bounds.splits_tags && i > 0) {
      co_return keys[i];
    }
  }
  co_return base::fail(base::ErrorCode::invalid_argument,
                       fmt::format("shard {} has no two keys that a split could separate: name the "
                                   "first key of the new shard",
                                   shard.id.value()));
}

base::Status check_can_split(const model::Directory& directory, const model::ShardRecord& shard) {
  if (shard.primary_config) {
    return cluster::unsupported_for_primary_backup(shard.id, "split");
  }
  return cluster::check_not_etcd_shard(directory, shard);
}

// The operation in progress on the shard, as text for operators; empty if there is none.
std::string activity_of(const RequestContext& context, model::ShardId shard,
                        const model::Directory& directory) {
  const RequestContext::Parts& parts = context.parts();
  if (std::string merge = parts.merge_controller.activity_of(shard); !merge.empty()) {
    return merge;
  }
  std::string text = parts.orders.text_of(directory, shard);
  if (const cluster::ReceivedShardReport* heard = parts.reports.recent_report(shard);
      heard != nullptr && text.empty()) {
    for (const cluster::ReportedReplica& copy : heard->report.replicas) {
      if (!copy.votes && !copy.is_current) {  // a learner that has caught up may be a read replica
        text += (text.empty() ? "copied to " : ",") + context.name_of(copy.node);
      }
    }
  }
  return text;
}

base::Status check_orders_version(const RequestContext& context) {
  return cluster::require_version(context.version(), model::kClusterVersionManualPlacement,
                                  "manual shard moves and merges need");
}

// Records a completed transfer, so that balancing leaves the leadership in place.
port::Task<Reply> pin_leader(RequestContext* context, std::string body,
                             cluster::ReadDirectory now) {
  const RequestContext::Parts& parts = context->parts();
  const Json json = cluster::parse_flat(body);
  const model::ShardId shard(json["shard"].get<std::uint64_t>());
  const auto name = json["to"].get<std::string>();
  const std::vector<model::Member>& members = parts.store.members();
  const auto leader = std::ranges::find(members, name, &model::Member::name);
  if (leader == members.end()) {
    co_return base::fail(base::ErrorCode::not_found, fmt::format("no node is named '{}'", name));
  }
  const bool pin = cluster::bool_field_or_false(json, "pin") ||
                   cluster::ManualPlacement::is_pinned(now.directory, shard);
  const model::ManualPlacementRecord order =
      parts.orders.request_leader_transfer(shard, leader->id, pin);
  OSTRAKA_CO_TRY(co_await context->write_record(std::move(now), order));
  co_return cluster::to_text(Json{{"shard", shard.value()}, {"leader", name}, {"pin", pin}});
}

}  // namespace

Reply list_shards(const RequestContext& context, const model::Directory& directory) {
  const RequestContext::Parts& parts = context.parts();
  Json list = Json::array();
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.expected && !list.empty()) {  // its parent precedes it
      list.back()["doing"] = fmt::format("split, gives {}", shard.id.value());
    }
    if (shard.expected || shard.merged) {
      continue;
    }
    const auto keyspace =
        std::ranges::find(directory.keyspaces, shard.bounds.keyspace, &model::KeyspaceRecord::id);
    const cluster::ReceivedShardReport* heard = parts.reports.recent_report(shard.id);
    const bool has_report = heard != nullptr;
    const cluster::NodeReport* leader = has_report ? parts.nodes.of(heard->leader) : nullptr;
    const bool is_hot = leader != nullptr && leader->hot_keys.contains(shard.id);
    Json replicas = Json::array();
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      replicas.push_back(context.name_of(replica_node.node));
    }
    list.push_back(
        {{"id", shard.id.value()},
         {"keyspace", keyspace == directory.keyspaces.end() ? "" : keyspace->name},
         {"range", cluster::range_text(shard.bounds)},
         {"epoch", shard.bounds.epoch.value()},
         {"leader", has_report ? Json(context.name_of(heard->leader)) : Json()},
         {"copies", std::move(replicas)},
         {"operations", has_report ? Json(heard->report.operations) : Json()},
         {"bytes", has_report ? Json(heard->report.bytes) : Json()},
         {"hot_key", is_hot ? Json(cluster::printable(leader->hot_keys.at(shard.id))) : Json()},
         {"pinned", cluster::ManualPlacement::is_pinned(directory, shard.id)},
         {"doing", activity_of(context, shard.id, directory)}});
    for (const model::NodeId node : shard.log_only_nodes) {
      list.back()["log_only"].push_back(context.name_of(node));
    }
    if (std::string failure = cluster::ManualPlacement::failure_of(directory, shard.id);
        !failure.empty()) {
      list.back()["failure"] = std::move(failure);
    }
    cluster::add_primary_config(
        shard, [&context](model::NodeId node) { return context.name_of(node); }, list.back());
  }
  return cluster::to_text(Json{{"shards", std::move(list)}});
}

// {"shard":ID, "at":KEY or slot}. Without "at", splits in the middle.
port::Task<Reply> split_shard(RequestContext* context, std::string body,
                              cluster::ReadDirectory now) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto id = json.is_object() ? json.find("shard") : json.end();
  if (!json.is_object() || id == json.end() || !id->is_number_unsigned()) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         "'shard' must be the number of a shard");
  }
  const auto parent = std::ranges::find(
      now.directory.shards, model::ShardId(id->get<std::uint64_t>()), &model::ShardRecord::id);
  if (parent == now.directory.shards.end() || parent->expected || parent->merged) {
    co_return base::fail(base::ErrorCode::not_found,
                         fmt::format("there is no shard {}", id->dump()));
  }
  OSTRAKA_CO_TRY(check_can_split(now.directory, *parent));
  std::string position;
  if (const auto at = json.find("at"); at == json.end()) {
    OSTRAKA_CO_ASSIGN(position, co_await middle_of(context, *parent));
  } else if (parent->bounds.partition == model::Partition::slots) {
    position = position_among_slots(*at, parent->bounds);
  } else if (parent->bounds.partition == model::Partition::range) {
    position = cluster::key_from_json(*at).value_or("");
  }
  if (!is_inside(parent->bounds, position)) {
    co_return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'at' must be the split point: a {} inside {}",
                    parent->bounds.partition == model::Partition::slots ? "slot" : "key",
                    cluster::range_text(parent->bounds)));
  }
  if (!parent->bounds.splits_tags) {
    OSTRAKA_CO_TRY(cluster::check_split_point(parent->bounds.partition, position));
  }
  OSTRAKA_CO_TRY(cluster::check_fences(now.directory, parent->id, /*merges=*/false));
  const bool is_being_split =
      std::ranges::any_of(now.directory.shards, [&parent](const model::ShardRecord& shard) {
        return shard.expected && parent->bounds.keyspace == shard.bounds.keyspace &&
               parent->bounds.holds(shard.bounds.lower);
      });
  if (is_being_split) {
    co_return base::fail(base::ErrorCode::busy, "the shard is already being split");
  }
  const model::ShardRecord child =
      cluster::expect_split(now.directory, *parent, std::move(position));
  OSTRAKA_CO_TRY(co_await context->write_record(std::move(now), child));
  co_return cluster::to_text(Json{{"shard", *id}, {"new", child.id.value()}});
}

port::Task<Reply> merge_shard(RequestContext* context, std::string body,
                              cluster::ReadDirectory now) {
  const RequestContext::Parts& parts = context->parts();
  OSTRAKA_CO_TRY(check_orders_version(*context));
  OSTRAKA_CO_ASSIGN(const model::ShardId right,
                    parts.merge_controller.neighbour(body, now.directory));
  if (!model::descriptor_of(right).can_split_and_merge) {
    co_return cluster::unsupported_for_primary_backup(right, "merged");
  }
  OSTRAKA_CO_TRY(cluster::check_fences(now.directory, right, /*merges=*/true));
  for (const model::ShardId shard :
       {model::ShardId(cluster::number_field_or_zero(cluster::parse_flat(body), "shard")), right}) {
    if (cluster::ManualPlacement::is_pinned(now.directory, shard)) {
      co_return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("shard {0} is pinned: 'ostraka shard unpin {0}' first", shard.value()));
    }
  }
  const model::ManualPlacementRecord order =
      parts.orders.order_of({.shard = right, .kind = model::ManualPlacementKind::merge});
  OSTRAKA_CO_TRY(co_await context->write_record(std::move(now), order));
  co_return cluster::to_text(
      Json{{"shard", cluster::parse_flat(body)["shard"]}, {"merged", right.value()}});
}

port::Task<Reply> move_shard(RequestContext* context, std::string body,
                             cluster::ReadDirectory now) {
  const RequestContext::Parts& parts = context->parts();
  OSTRAKA_CO_TRY(check_orders_version(*context));
  OSTRAKA_CO_ASSIGN(
      const cluster::ManualPlacement::Answer answer,
      parts.orders.move(body, now.directory, parts.controller.cluster_info_of(now.directory)));
  if (answer.order.has_value()) {
    OSTRAKA_CO_TRY(co_await context->write_record(std::move(now), *answer.order));
  }
  co_return answer.text;
}

port::Task<Reply> transfer_shard(RequestContext* context, std::string body,
                                 cluster::ReadDirectory now) {
  const RequestContext::Parts& parts = context->parts();
  OSTRAKA_CO_TRY(check_orders_version(*context));
  const base::Result<cluster::ShardStep> step =
      parts.orders.transfer(body, parts.controller.cluster_info_of(now.directory));
  if (!step.has_value() && step.error().code == base::ErrorCode::already_exists &&
      cluster::bool_field_or_false(cluster::parse_flat(body), "pin")) {
    co_return co_await pin_leader(context, body, std::move(now));  // pins the current placement
  }
  OSTRAKA_CO_TRY(step);
  OSTRAKA_CO_TRY(co_await port::completion<base::Status>(
      [&](const auto& done) { parts.controller.ask(*step, done); }));
  co_return co_await context->attempt(std::bind_front(pin_leader, context, body));
}

port::Task<Reply> unpin_shard(RequestContext* context, std::string body,
                              cluster::ReadDirectory now) {
  OSTRAKA_CO_ASSIGN(cluster::DirectoryChange change,
                    cluster::ManualPlacement::unpin(body, now.directory));
  OSTRAKA_CO_TRY(co_await context->write(std::move(now), std::move(change)));
  co_return cluster::to_text(Json{{"shard", cluster::parse_flat(body)["shard"]}, {"pin", false}});
}

port::Task<Reply> recover_shard(RequestContext* context, std::string body,
                                cluster::ReadDirectory now) {
  if (cluster::bool_field_or_false(Json::parse(body, nullptr, /*allow_exceptions=*/false),
                                   "from_store")) {
    co_return co_await recover_from_store(context, std::move(body), std::move(now));
  }
  cluster::Controller& controller = context->parts().controller;
  const placement::ClusterInfo cluster_info = controller.cluster_info_of(now.directory);
  const auto silence = [&controller](model::NodeId node) {
    return controller.silence_duration(node);
  };
  Reply reply = co_await port::completion<Reply>([&](const auto& done) {
    context->parts().recovery.handle(body, now, cluster_info, silence, done);
  });
  controller.hurry();
  OSTRAKA_CO_ASSIGN(std::string text, std::move(reply));
  co_return with_loss_advice(now.directory, std::move(text));
}

}  // namespace ostraka::admin
