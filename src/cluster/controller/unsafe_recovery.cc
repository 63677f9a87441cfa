#include "cluster/controller/unsafe_recovery.h"

#include "cluster/controller/lost_shards.h"
#include "cluster/directory/restore_loss.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/migration/migration_records.h"
#include "cluster/rpc/admin_service.h"
#include "cluster/version_check.h"
#include "model/cluster_version.h"
#include "model/primary_config.h"
#include "model/replication_descriptor.h"
#include "port/task/combine.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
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

// The target of a cancelled copy is dropped once its source is repaired.
bool is_needed(const model::Directory& directory, const model::ShardRecord& shard) {
  const model::KeyspaceRecord* const keyspace = record_with_id(directory, shard.bounds.keyspace);
  return keyspace == nullptr || !is_abandoned_target(directory, *keyspace);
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
  bool named = false;
  bool recovers = false;
  bool force = false;
};

void ShardRecovery::handle(const std::string& body, ReadDirectory now,
                           const placement::ClusterInfo& cluster_info, const Silence& silence,
                           OnReply on_reply) {
  base::Result<Search> search = parse_request(body, std::move(now), cluster_info, silence);
  if (search.has_value()) {
    tasks_.spawn(list_or_recover(*std::move(search)), std::move(on_reply));
  } else {
    on_reply(std::unexpected(search.error()));
  }
}

base::Result<ShardRecovery::Search> ShardRecovery::parse_request(
    const std::string& body, ReadDirectory now, const placement::ClusterInfo& cluster_info,
    const Silence& silence) const {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    return base::fail(base::ErrorCode::invalid_argument, "the body must be a JSON object");
  }
  if (parts_.store.find(model::kMetaShard)->cluster_version() < model::kClusterVersionRecovery) {
    return version_error(model::kClusterVersionRecovery, "shard recovery needs");
  }
  const std::vector<std::uint64_t> named = number_list_field(json, "shards");
  Search search;
  search.skip_unreadable = number_list_field(json, "skip_unreadable");
  search.named = !named.empty();
  search.recovers = bool_field_or_false(json, "recover");
  search.force = bool_field_or_false(json, "force");
  for (const std::uint64_t id : named) {
    const auto at = std::ranges::find(cluster_info.shards, model::ShardId(id), &ShardInfo::id);
    if (at == cluster_info.shards.end()) {
      return base::fail(base::ErrorCode::not_found, fmt::format("there is no shard {}", id));
    }
    if (!at->leader.is_none()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("shard {} has a leader and needs no recovery", id));
    }
  }
  for (const model::ShardRecord& shard : now.directory.shards) {
    const auto at = std::ranges::find(cluster_info.shards, shard.id, &ShardInfo::id);
    const bool is_meant = named.empty() ? is_needed(now.directory, shard)
                                        : std::ranges::find(named, shard.id.value()) != named.end();
    if (is_meant && search.shards.size() < kShardsMax && !is_recovered(now.directory, shard.id) &&
        at != cluster_info.shards.end() && at->leader.is_none()) {
      search.shards.push_back(shard);
    }
  }
  for (const NodeInfo& node : cluster_info.nodes) {
    search.silence[node.id] = silence(node.id);
    if (node.alive) {
      search.nodes.push_back(node.id);
    }
  }
  search.now = std::move(now);
  return search;
}

port::Task<base::Result<std::vector<LostShard>>> ShardRecovery::find_losses(Search* search) {
  if (!search->shards.empty() || !search->now.directory.recoveries.empty()) {
    co_await find_replicas(search);
  }
  std::vector<LostShard> all;
  for (const model::ShardRecord& shard : search->shards) {
    if (search->found[shard.id].empty() &&
        std::ranges::any_of(search->stalled, [&shard](const Json& row) {
          return number_field_or_zero(row, "id") == shard.id.value();
        })) {
      continue;  // it has a replica, so nobody should be told to drop the keyspace
    }
    std::optional<LostShard> lost = find_loss(shard, std::move(search->found[shard.id]));
    if (lost.has_value()) {
      all.push_back(*std::move(lost));
    } else if (search->named) {
      co_return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "{} of shard {} is available: the shard will get a leader without recovery",
              shard.primary_config ? "a replica with every write" : "a majority of the replicas",
              shard.id.value()));
    }
  }
  co_return all;
}

port::Task<base::Result<std::vector<LostShard>>> ShardRecovery::find_without_data(
    const std::string& body, const ReadDirectory& now, const placement::ClusterInfo& cluster_info,
    const Silence& silence) {
  return find_store_losses(parse_request(body, now, cluster_info, silence));
}

port::Task<base::Result<std::vector<LostShard>>> ShardRecovery::find_store_losses(
    base::Result<Search> search) {
  OSTRAKA_CO_TRY(search);
  OSTRAKA_CO_ASSIGN(std::vector<LostShard> all, co_await find_losses(&*search));
  for (const LostShard& lost : all) {
    if (search->named && !needs_store(lost)) {
      co_return base::fail(base::ErrorCode::invalid_argument,
                           fmt::format("shard {} has a replica with data, or no shared storage",
                                       lost.shard.id.value()));
    }
    if (search->recovers && needs_store(lost)) {
      OSTRAKA_CO_TRY(check_silence(*search, lost));
    }
  }
  std::erase_if(all, std::not_fn(needs_store));
  co_return all;
}

port::Task<base::Result<std::string>> ShardRecovery::list_or_recover(Search search) {
  OSTRAKA_CO_ASSIGN(std::vector<LostShard> all, co_await find_losses(&search));
  if (search.recovers) {
    co_return co_await recover(std::move(search), std::move(all));
  }
  co_return describe(search, all);
}

port::Task<> ShardRecovery::find_replicas(Search* search) {
  Json shards = Json::array();
  for (const model::ShardRecord& shard : search->shards) {
    shards.push_back(shard.id.value());
  }
  const std::string question =
      to_text(Json{{"shards", std::move(shards)}, {"skip_unreadable", search->skip_unreadable}});
  std::vector<port::Task<base::Result<std::string>>> calls;
  calls.reserve(search->nodes.size());
  for (const model::NodeId node : search->nodes) {
    calls.push_back(ask(node, question));
  }
  const auto answers = co_await port::all(std::move(calls));
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].has_value()) {
      add_stalled(*answers[i], admin_->name_of(search->nodes[i]), search->stalled);
      for (auto& [shard, copy] : read_replicas(search->nodes[i], *answers[i])) {
        search->found[shard].push_back(std::move(copy));
      }
    }
  }
}

std::string ShardRecovery::describe(const Search& search,
                                    const std::vector<LostShard>& lost) const {
  const auto name_of = [this](model::NodeId node) {
    const std::string name = admin_->name_of(node);  // empty for a node that was removed
    return name.empty() ? fmt::format("node {}", node.value()) : name;
  };
  Json list = Json::array();
  for (const LostShard& each : lost) {
    list.push_back(view_of(each, search.now.directory, search.silence, name_of));
  }
  Json answer{{"lost", std::move(list)}};
  if (!search.stalled.empty()) {
    answer["waiting"] = search.stalled;
  }
  return to_text(answer);
}

base::Status ShardRecovery::check_silence(const Search& search, const LostShard& lost) const {
  const base::Duration recent = std::min(kRecentlySeen, parts_.dead_after);
  for (const model::NodeId node : lost.missing) {
    const auto silence = search.silence.find(node);
    if (!search.force && silence != search.silence.end() && silence->second < recent) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("'{}' was last seen {} s ago, or this controller started that recently: "
                      "wait until it has been silent for {} s, or use --force",
                      admin_->name_of(node), silence->second.as_milliseconds() / 1000,
                      recent.as_milliseconds() / 1000));
    }
  }
  return {};
}

port::Task<base::Result<std::string>> ShardRecovery::recover(Search search,
                                                             std::vector<LostShard> lost) {
  DirectoryChange change;
  Json begun = Json::array();
  for (const LostShard& each : lost) {
    OSTRAKA_CO_TRY(check_silence(search, each));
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
    if (is_being_restored(search.now.directory, each.shard.bounds.keyspace)) {
      note_lost_restore(search.now.directory, change);
    }
    begun.push_back({{"id", record.id.shard.value()},
                     {"successor", record.successor.value()},
                     {"node", member->name}});
  }
  if (!change.empty()) {
    OSTRAKA_CO_TRY(co_await parts_.directory.change(std::move(search.now), std::move(change)));
  }
  co_return to_text(Json{{"recovering", std::move(begun)}});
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
    if (asked_.try_emplace(record.successor, now + kAskAgain).second) {
      tasks_.spawn(create_successor(record));
    }
  }
  return !directory.recoveries.empty();
}

port::Task<> ShardRecovery::create_successor(model::RecoveryRecord record) {
  const std::string order =
      to_text(Json{{"shard", record.id.shard.value()}, {"successor", record.successor.value()}});
  const base::Result<std::string> answer = co_await ask(record.survivor.node, order);
  if (!answer.has_value()) {
    asked_[record.successor] = parts_.executor.now() + base::Duration::seconds(1);
  } else if (model::descriptor_of(record.successor).has_external_configuration) {
    created_.insert(record.successor);
  }
}

port::Task<base::Result<std::string>> ShardRecovery::ask(model::NodeId node, std::string request) {
  const port::Completion<base::Result<std::string>> answer;
  if (node == parts_.self) {
    parts_.replicas.answer(request, answer.callback());
  } else {
    admin_->query_replicas(node, std::move(request), answer.callback());
  }
  co_return co_await answer;
}

}  // namespace ostraka::cluster
