#include "cluster/controller/unsafe_recovery.h"

#include "cluster/controller/lost_shards.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/rpc/admin_service.h"
#include "model/cluster_version.h"
#include "model/primary_config.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;
using placement::NodeInfo;
using placement::ShardInfo;

// A node that was seen more recently may only be restarting.
constexpr base::Duration kRecentlySeen = base::Duration::seconds(30);
constexpr base::Duration kAskAgain = base::Duration::seconds(15);
// Per request, because the size of a node's reply is limited.
constexpr std::size_t kShardsMax = 1'000;

model::ShardRecord successor_of(const model::ShardRecord& old,
                                const model::RecoveryRecord& record) {
  model::ShardRecord successor;
  successor.id = record.successor;
  successor.bounds = old.bounds;
  successor.bounds.epoch = old.bounds.epoch.next();
  successor.replica_nodes = {record.survivor};
  if (old.primary_config) {
    const model::Member alone{.id = record.survivor.node,
                              .incarnation = record.survivor.incarnation,
                              .name = {},
                              .peer_address = {}};
    successor.primary_config = {std::make_shared<const model::PrimaryConfig>(
        model::initial_primary_config(old.primary_config->rules, {alone}))};
  }
  return successor;
}

void add_stalled(const std::string& answer, const std::string& node, Json& stalled) {
  const Json json = Json::parse(answer, nullptr, /*allow_exceptions=*/false);
  for (Json row : json.is_object() ? json.value("waiting", Json()) : Json()) {
    if (row.is_object()) {
      row["node"] = node;
      stalled.push_back(std::move(row));
    }
  }
}

}  // namespace

// A query to all reachable nodes about shards without a leader.
struct ShardRecovery::Search {
  ReadDirectory now;
  std::vector<model::ShardRecord> shards;
  std::vector<model::NodeId> nodes;
  std::map<model::ShardId, std::vector<SurvivingReplica>> found;
  std::map<model::NodeId, base::Duration> silence;
  std::vector<std::uint64_t> skip_unreadable;
  Json stalled = Json::array();  // recoveries that wait for a table
  std::size_t waiting = 0;
  bool named = false;
  bool recovers = false;
  bool force = false;
  OnReply on_reply;
};

void ShardRecovery::handle(const std::string& body, ReadDirectory now,
                           const placement::ClusterInfo& cluster_info, const Silence& silence,
                           OnReply on_reply) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    on_reply(base::fail(base::ErrorCode::invalid_argument, "the body must be a JSON object"));
    return;
  }
  if (parts_.store.find(model::kMetaShard)->cluster_version() < model::kClusterVersionRecovery) {
    on_reply(base::fail(base::ErrorCode::unsupported,
                        "shard recovery needs cluster version 3: upgrade every node, and see "
                        "--raise-version-after"));
    return;
  }
  const std::vector<std::uint64_t> named = number_list_field(json, "shards");
  auto search = std::make_shared<Search>();
  search->skip_unreadable = number_list_field(json, "skip_unreadable");
  search->named = !named.empty();
  search->recovers = bool_field_or_false(json, "recover");
  search->force = bool_field_or_false(json, "force");
  for (const std::uint64_t id : named) {
    const auto at = std::ranges::find(cluster_info.shards, model::ShardId(id), &ShardInfo::id);
    if (at == cluster_info.shards.end()) {
      on_reply(base::fail(base::ErrorCode::not_found, fmt::format("there is no shard {}", id)));
      return;
    }
    if (!at->leader.is_none()) {
      on_reply(base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("shard {} has a leader and needs no recovery", id)));
      return;
    }
  }
  for (const model::ShardRecord& shard : now.directory.shards) {
    const auto at = std::ranges::find(cluster_info.shards, shard.id, &ShardInfo::id);
    const bool is_meant =
        named.empty() || std::ranges::find(named, shard.id.value()) != named.end();
    if (is_meant && search->shards.size() < kShardsMax && !is_recovered(now.directory, shard.id) &&
        at != cluster_info.shards.end() && at->leader.is_none()) {
      search->shards.push_back(shard);
    }
  }
  for (const NodeInfo& node : cluster_info.nodes) {
    search->silence[node.id] = silence(node.id);
    if (node.alive) {
      search->nodes.push_back(node.id);
    }
  }
  search->now = std::move(now);
  search->on_reply = std::move(on_reply);
  ask(search);
}

void ShardRecovery::ask(const std::shared_ptr<Search>& search) {
  Json shards = Json::array();
  for (const model::ShardRecord& shard : search->shards) {
    shards.push_back(shard.id.value());
  }
  if (shards.empty() && search->now.directory.recoveries.empty()) {
    finish(*search);
    return;
  }
  const std::string question =
      to_text(Json{{"shards", std::move(shards)}, {"skip_unreadable", search->skip_unreadable}});
  search->waiting = search->nodes.size();
  for (const model::NodeId node : search->nodes) {
    auto take = [this, alive = std::weak_ptr<bool>(alive_), search,
                 node](const base::Result<std::string>& answer) {
      if (alive.expired()) {
        return;
      }
      if (answer.has_value()) {
        add_stalled(*answer, admin_->name_of(node), search->stalled);
        for (auto& [shard, copy] : read_replicas(node, *answer)) {
          search->found[shard].push_back(std::move(copy));
        }
      }
      if (--search->waiting == 0) {
        finish(*search);
      }
    };
    if (node == parts_.self) {
      parts_.replicas.answer(question, std::move(take));
    } else {
      admin_->query_replicas(node, question, std::move(take));
    }
  }
}

void ShardRecovery::finish(Search& search) {
  std::vector<LostShard> all;
  for (const model::ShardRecord& shard : search.shards) {
    if (search.found[shard.id].empty() &&
        std::ranges::any_of(search.stalled, [&shard](const Json& row) {
          return number_field_or_zero(row, "id") == shard.id.value();
        })) {
      continue;  // it has a replica, so nobody should be told to drop the keyspace
    }
    std::optional<LostShard> lost = find_loss(shard, std::move(search.found[shard.id]));
    if (lost.has_value()) {
      all.push_back(*std::move(lost));
    } else if (search.named) {
      search.on_reply(base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "{} of shard {} is available: the shard will get a leader without recovery",
              shard.primary_config ? "a replica with every write" : "a majority of the replicas",
              shard.id.value())));
      return;
    }
  }
  if (search.recovers) {
    recover(search, all);
    return;
  }
  const auto name_of = [this](model::NodeId node) {
    const std::string name = admin_->name_of(node);  // empty for a node that was removed
    return name.empty() ? fmt::format("node {}", node.value()) : name;
  };
  Json list = Json::array();
  for (const LostShard& lost : all) {
    list.push_back(view_of(lost, search.now.directory, search.silence, name_of));
  }
  Json answer{{"lost", std::move(list)}};
  if (!search.stalled.empty()) {
    answer["waiting"] = std::move(search.stalled);
  }
  search.on_reply(to_text(answer));
}

void ShardRecovery::recover(Search& search, const std::vector<LostShard>& lost) {
  const base::Duration recent = std::min(kRecentlySeen, parts_.dead_after);
  DirectoryChange change;
  Json begun = Json::array();
  for (const LostShard& each : lost) {
    for (const model::NodeId node : each.missing) {
      const auto silence = search.silence.find(node);
      if (!search.force && silence != search.silence.end() && silence->second < recent) {
        search.on_reply(base::fail(
            base::ErrorCode::invalid_argument,
            fmt::format("'{}' was last seen {} s ago, or this controller started that recently: "
                        "wait until it has been silent for {} s, or use --force",
                        admin_->name_of(node), silence->second.as_milliseconds() / 1000,
                        recent.as_milliseconds() / 1000)));
        return;
      }
    }
    if (each.replicas.empty()) {
      continue;  // no surviving replica
    }
    const model::NodeId node = each.replicas.front().node;
    const std::vector<model::Member>& members = parts_.store.members();
    const auto member = std::ranges::find(members, node, &model::Member::id);
    if (member == members.end()) {
      continue;
    }
    model::ShardId& next = search.now.directory.next_shard;
    const model::RecoveryRecord record{
        .id = {each.shard.id},
        .successor = model::in_range_of(each.shard.id, next),
        .survivor = {.node = node, .incarnation = member->incarnation}};
    next = model::ShardId(next.value() + 1);
    model::ShardRecord recovered = each.shard;
    recovered.initial_members.clear();
    recovered.replica_nodes = {record.survivor};
    change.put(recovered);
    change.put(record);
    begun.push_back({{"id", record.id.shard.value()},
                     {"successor", record.successor.value()},
                     {"node", member->name}});
  }
  if (change.empty()) {
    search.on_reply(to_text(Json{{"recovering", std::move(begun)}}));
    return;
  }
  parts_.directory.change(search.now, change,
                          [text = to_text(Json{{"recovering", std::move(begun)}}),
                           done = std::move(search.on_reply)](base::Status status) mutable {
                            done(status.has_value() ? base::Result<std::string>(std::move(text))
                                                    : std::unexpected(std::move(status).error()));
                          });
}

bool ShardRecovery::proceed(const model::Directory& directory, DirectoryChange& change) {
  const base::Instant now = parts_.executor.now();
  std::erase_if(asked_, [now](const auto& each) { return each.second <= now; });
  if (directory.recoveries.empty()) {
    created_.clear();
  }
  for (const model::RecoveryRecord& record : directory.recoveries) {
    const auto old = std::ranges::find(directory.shards, record.id.shard, &model::ShardRecord::id);
    if (old == directory.shards.end()) {
      change.remove(record.id);  // its keyspace was dropped
      continue;
    }
    if (created_.contains(record.successor) ||
        parts_.reports.recent_report(record.successor) != nullptr) {
      change.put(successor_of(*old, record));
      change.remove(old->id);
      change.remove(record.id);
      continue;
    }
    if (!asked_.try_emplace(record.successor, now + kAskAgain).second) {
      continue;
    }
    const std::string order =
        to_text(Json{{"shard", record.id.shard.value()}, {"successor", record.successor.value()}});
    auto done = [this, alive = std::weak_ptr<bool>(alive_),
                 successor = record.successor](const base::Result<std::string>& answered) {
      if (!alive.expired() && !answered.has_value()) {
        asked_[successor] = parts_.executor.now() + base::Duration::seconds(1);
      } else if (!alive.expired() && model::descriptor_of(successor).has_external_configuration) {
        created_.insert(successor);
      }
    };
    if (record.survivor.node == parts_.self) {
      parts_.replicas.answer(order, std::move(done));
    } else {
      admin_->query_replicas(record.survivor.node, order, std::move(done));
    }
  }
  return !directory.recoveries.empty();
}

}  // namespace ostraka::cluster
