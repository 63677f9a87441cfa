#include "cli/backup/restore_keyspaces.h"

#include "cli/admin/admin_client.h"
#include "cli/backup/etcd_loader.h"
#include "cli/client/http_client.h"
#include "cli/commands.h"
#include "cluster/keyspace_settings/settings.h"
#include "codec/command/cache_text.h"
#include "model/replication_names.h"
#include "port/chunk_store_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <vector>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

const base::Duration kKeyspaceAnswerMax = base::Duration::seconds(15);
// Automatic splits add more shards if the data needs them.
constexpr std::size_t kRestoredShardsMax = 256;

Json definition_of(const backup::RestoredDatabase& restored) {
  const model::KeyspaceRecord& keyspace = *restored.keyspace;
  Json body = cluster::keyspace_settings::restored_at_creation(keyspace);
  if (keyspace.replication.kind == model::ReplicationKind::consensus) {
    body.erase("replication");  // servers that have only consensus reject the field
  }
  if (const std::string partition = body.value("partition", ""); partition == "range") {
    body["split_at"] = restored.split_points;
  } else if (partition == "slots") {
    body["shards"] = std::clamp<std::size_t>(restored.shards, 1, kRestoredShardsMax);
  }
  if (keyspace.database < backup::kMetaShardDatabases) {
    body.erase("database");
    body["name"] = std::to_string(keyspace.database);
    body["new_name"] = keyspace.name;
  }
  // Permits the keyspace names 0 to 15, and keeps an etcd keyspace closed until it is loaded.
  body["restored"] = true;
  return body;
}

// etcd clients reach a keyspace by its name, and its database number is usually assigned, so the
// number may differ between clusters. Null if there is no such keyspace.
const model::KeyspaceRecord* target_of(const backup::RestoredDatabase& restored,
                                       std::span<const model::KeyspaceRecord> there) {
  const auto at = std::ranges::find_if(there, [&restored](const model::KeyspaceRecord& keyspace) {
    return is_etcd(restored) ? keyspace.name == restored.keyspace->name
                             : keyspace.database == restored.database;
  });
  return at == there.end() ? nullptr : &*at;
}

base::Status check_can_hold(const model::KeyspaceRecord& target, const model::KeyspaceRecord& was) {
  if (target.api != was.api) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{} has the {} API and cannot hold the data of {} in the backup: "
                                  "drop it",
                                  backup::name_of(target), is_etcd(target) ? "etcd" : "Redis",
                                  backup::name_of(was)));
  }
  if (backup::is_leaderless(target) && !backup::is_leaderless(was)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{} is leaderless and cannot hold the data that the backup has "
                                  "for this database number: drop it",
                                  backup::name_of(target)));
  }
  return {};
}

// `ostraka server --etcd` creates its keyspace with the default setting before a restore can.
bool takes_compaction_setting(const model::KeyspaceRecord& target,
                              const model::KeyspaceRecord& was) {
  return is_etcd(target) && target.compact_after_ms == etcd::kCompactAfterMsDefault &&
         was.compact_after_ms != target.compact_after_ms;
}

// The fields to alter in `target` after loading, apart from the size limit.
Json late_settings(const backup::RestoredDatabase& restored, const model::KeyspaceRecord& target) {
  model::KeyspaceRecord unsharded;
  unsharded.changes_ms = restored.changes_ms;
  const model::KeyspaceRecord was = restored.keyspace.value_or(unsharded);
  Json fields = cluster::keyspace_settings::restored_after_load(was, target);
  if (is_etcd(restored) && takes_compaction_setting(target, was)) {
    fields["compact_after_ms"] = was.compact_after_ms;
  }
  return fields;
}

base::Status check_name_is_free(const model::KeyspaceRecord& keyspace,
                                std::span<const model::KeyspaceRecord> there) {
  const auto other = std::ranges::find(there, keyspace.name, &model::KeyspaceRecord::name);
  if (other == there.end()) {
    return {};
  }
  return base::fail(
      base::ErrorCode::invalid_argument,
      fmt::format("the keyspace '{}' is database {} in the backup and database {} "
                  "here: drop it, or create database {} under another name first",
                  keyspace.name, keyspace.database, other->database, keyspace.database));
}

// The minimum number of nodes with which the keyspace can serve requests.
std::size_t nodes_needed_by(const model::KeyspaceRecord& keyspace) {
  const model::Replication& rules = keyspace.replication;
  if (rules.kind == model::ReplicationKind::leaderless) {
    return std::max(rules.read_quorum, rules.write_quorum);
  }
  if (rules.kind == model::ReplicationKind::primary_backup &&
      rules.mode == model::BackupMode::protection) {
    return rules.synchronous == 0 ? keyspace.replicas : rules.synchronous + 1U;
  }
  return 1;
}

// The `keyspace create` flags for the same kind of keyspace on `nodes` nodes.
std::string flags_for_fewer_nodes(const model::KeyspaceRecord& keyspace, std::size_t nodes) {
  const model::Replication& rules = keyspace.replication;
  if (rules.kind != model::ReplicationKind::leaderless) {
    return fmt::format("--replication primary-backup --replicas {} --mode availability",
                       keyspace.replicas);
  }
  return fmt::format(
      "--replication leaderless --replicas {} --read-quorum {} --write-quorum {} --conflict {}",
      keyspace.replicas, std::min<std::size_t>(rules.read_quorum, nodes),
      std::min<std::size_t>(rules.write_quorum, nodes), model::name_of(rules.conflicts));
}

}  // namespace

// The error `busy` means that the request may be retried.
base::Result<nlohmann::ordered_json> RestoredKeyspaces::ask(const std::string& what,
                                                            const nlohmann::ordered_json& body) {
  const auto answer = http_call_as(http_.user, http_.address,
                                   {.method = body.is_null() ? "GET" : "POST",
                                    .path = "/admin/" + what,
                                    .body = body.is_null() ? "" : to_body(body),
                                    .password = http_.password,
                                    .tls = http_.tls.get()},
                                   body.is_null() ? client::kResponseTimeout : kKeyspaceAnswerMax);
  if (!answer.has_value()) {
    return base::fail(base::ErrorCode::busy,
                      client::error_message_about(http_.address, answer.error(),
                                                  {.example = "127.0.0.1:8379",
                                                   .kind = "HTTP",
                                                   .uses_tls = http_.tls != nullptr,
                                                   .name = "--http"}));
  }
  if (answer->status == 401) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        "--http " + password_error(http_.address, !http_.password.empty(), "--http-password-file"));
  }
  auto json = nlohmann::ordered_json::parse(answer->body, nullptr, /*allow_exceptions=*/false);
  if (answer->status == 200 && json.is_object()) {
    return json;
  }
  return base::fail(
      answer->status >= 500 ? base::ErrorCode::busy : base::ErrorCode::invalid_argument,
      fmt::format("--http {}: {}", http_.address, cell(json, "text")));
}

base::Result<nlohmann::ordered_json> RestoredKeyspaces::request_with_retries(
    const std::string& what, const nlohmann::ordered_json& body) {
  for (const auto since = std::chrono::steady_clock::now();;) {
    auto answer = ask(what, body);
    if (answer.has_value() || answer.error().code != base::ErrorCode::busy) {
      return answer;
    }
    OSTRAKA_TRY(client_.wait(since, answer.error().context));
  }
}

base::Result<std::optional<model::KeyspaceRecord>> RestoredKeyspaces::find(std::uint32_t database) {
  OSTRAKA_ASSIGN(auto keyspaces, client_.keyspaces(0));
  const auto at = std::ranges::find(keyspaces, database, &model::KeyspaceRecord::database);
  return at == keyspaces.end() ? std::nullopt : std::optional(std::move(*at));
}

base::Result<std::optional<model::KeyspaceRecord>> RestoredKeyspaces::find(
    const backup::RestoredDatabase& restored) {
  OSTRAKA_ASSIGN(const auto keyspaces, client_.keyspaces(0));
  const model::KeyspaceRecord* const target = target_of(restored, keyspaces);
  return target == nullptr ? std::nullopt : std::optional(*target);
}

base::Status RestoredKeyspaces::rename(backup::RestoredDatabase& restored,
                                       const std::string& name) {
  // A restore may use the names of the unsharded databases, but only for those databases.
  if (name.find_first_not_of("0123456789") == std::string::npos) {
    return base::fail(base::ErrorCode::invalid_argument, "--as takes a name, not a number");
  }
  OSTRAKA_ASSIGN(const auto there, client_.keyspaces(0));
  const auto named = std::ranges::find(there, name, &model::KeyspaceRecord::name);
  std::uint32_t unused = backup::kMetaShardDatabases;
  // Not the keyspace's old number, where its clients would find the copy if it has been dropped.
  while (unused == restored.database ||
         std::ranges::find(there, unused, &model::KeyspaceRecord::database) != there.end()) {
    ++unused;
  }
  model::KeyspaceRecord& keyspace = *restored.keyspace;
  keyspace.pipeline_order = model::pipeline_order_of(keyspace);  // the number may imply it
  keyspace.name = name;
  keyspace.database = restored.database = named == there.end() ? unused : named->database;
  is_renamed_ = true;
  return {};
}

// check() reports an HTTP port that does not answer.
void RestoredKeyspaces::find_chunk_stores(std::span<const backup::RestoredDatabase> plan) {
  const Json listed =
      http_.address.empty() ? Json::object() : ask("stores", nullptr).value_or(Json::object());
  for (const Json& store : listed.value("stores", Json::array())) {
    if (!store.value("database", Json()).is_number_unsigned()) {
      continue;
    }
    const auto database = store["database"].get<std::uint32_t>();
    if (chunk_stores_.insert(database).second &&
        std::ranges::count(plan, database, &backup::RestoredDatabase::database) != 0) {
      print_error(
          fmt::format("database {} holds the store '{}', so the backup's objects in it are left "
                      "out: restored keyspaces write new tables. If it had other objects, restore "
                      "it separately with --keyspace and --as",
                      database, cell(store, "name")));
    }
  }
}

bool RestoredKeyspaces::is_of_chunk_store(std::uint32_t database, std::string_view key) const {
  return chunk_stores_.contains(database) && chunk_store::is_store_key(key);
}

base::Result<bool> RestoredKeyspaces::has_keys(std::uint32_t database) {
  OSTRAKA_ASSIGN(const auto there, find(database));
  if (!chunk_stores_.contains(database) && (!there.has_value() || !backup::is_leaderless(*there))) {
    OSTRAKA_ASSIGN(const client::Reply key, client_.call({"RANDOMKEY"}, database));
    return key.kind != client::Reply::Kind::nil;
  }
  const auto is_data = [&](const client::Reply& key) {
    return !is_of_chunk_store(database, key.text);
  };
  std::string cursor = "0";
  do {
    OSTRAKA_ASSIGN(const client::Reply page, client_.call({"SCAN", cursor}, database));
    if (page.items.size() != 2 || std::ranges::any_of(page.items[1].items, is_data)) {
      return true;
    }
    cursor = page.items[0].text;
  } while (cursor != "0");
  return false;
}

base::Status RestoredKeyspaces::check(std::span<const backup::RestoredDatabase> plan,
                                      std::uint64_t meta_shard_history_ms) {
  OSTRAKA_ASSIGN(const auto there, client_.keyspaces(0));
  bool needs_http = meta_shard_history_ms != 0;
  std::vector<model::KeyspaceRecord> missing;
  for (const backup::RestoredDatabase& restored : plan) {
    const model::KeyspaceRecord* const at = target_of(restored, there);
    const bool is_there = at != nullptr;
    const model::KeyspaceRecord was = restored.keyspace.value_or(model::KeyspaceRecord());
    if (is_there) {
      OSTRAKA_TRY(check_can_hold(*at, was));
    }
    if (!is_there && restored.keyspace.has_value()) {
      OSTRAKA_TRY(check_name_is_free(was, there));
      missing.push_back(was);
    }
    needs_http =
        needs_http || !late_settings(restored, {}).empty() ||
        restored.size_limit != model::CacheLimit() ||
        (restored.keyspace.has_value() && (!is_there || takes_compaction_setting(*at, was)));
  }
  if (!needs_http) {
    return {};
  }
  if (http_.address.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "keyspaces, history retention, change streams and size limits are configured "
                      "over HTTP: set --http to the HTTP address of a node in the same cluster");
  }
  OSTRAKA_TRY(check_same_cluster(there));
  for (const model::KeyspaceRecord& keyspace : missing) {
    OSTRAKA_TRY(check_node_count(keyspace));
    OSTRAKA_TRY(check_store(keyspace));
  }
  return {};
}

base::Status RestoredKeyspaces::check_same_cluster(std::span<const model::KeyspaceRecord> there) {
  // This request comes first, because it makes the cluster generate its identity.
  OSTRAKA_ASSIGN(const std::string identity, client_.identity());
  const auto settings = ask("cluster", nullptr);
  if (!settings.has_value() && settings.error().code == base::ErrorCode::busy) {
    return std::unexpected(settings.error());
  }
  if (settings.has_value() && settings->contains("backup_identity")) {
    if (cell(*settings, "backup_identity") == identity) {
      return {};
    }
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("--http {} belongs to a different cluster than --endpoint", http_.address));
  }
  // Earlier releases do not report it, so only their keyspaces can tell them apart.
  OSTRAKA_ASSIGN(const auto listed, ask("keyspaces", nullptr));
  for (const auto& keyspace : listed.value("keyspaces", nlohmann::ordered_json::array())) {
    const std::string name = cell(keyspace, "name");
    if (cell(keyspace, "partition") != "whole" &&
        std::ranges::find(there, name, &model::KeyspaceRecord::name) == there.end()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("--http {} belongs to a different cluster than --endpoint: "
                                    "only that cluster has a keyspace '{}'",
                                    http_.address, name));
    }
  }
  return {};
}

// The data may not fit on the nodes, so local storage is never chosen implicitly.
base::Status RestoredKeyspaces::check_store(const model::KeyspaceRecord& keyspace) {
  if (keyspace.store.empty()) {
    return {};
  }
  OSTRAKA_ASSIGN(const auto listed, ask("stores", nullptr));
  if (std::ranges::any_of(
          listed.value("stores", nlohmann::ordered_json::array()),
          [&](const auto& store) { return cell(store, "name") == keyspace.store; })) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("{0} had its data in the store '{1}': run 'ostraka store add {1} "
                                "URL' (for a chunk store in this cluster, after creating its "
                                "keyspace), or first create the keyspace with other storage",
                                backup::name_of(keyspace), keyspace.store));
}

// Never weakens a guarantee implicitly: it could not be raised again after the cluster grows.
base::Status RestoredKeyspaces::check_node_count(const model::KeyspaceRecord& keyspace) {
  const std::size_t needed = nodes_needed_by(keyspace);
  if (needed <= 1) {
    return {};
  }
  OSTRAKA_ASSIGN(const auto listed, ask("nodes", nullptr));
  const auto nodes = static_cast<std::size_t>(
      std::ranges::count_if(listed.value("nodes", nlohmann::ordered_json::array()),
                            [](const auto& node) { return cell(node, "draining") != "yes"; }));
  if (nodes >= needed) {
    return {};
  }
  return base::fail(
      base::ErrorCode::invalid_argument,
      fmt::format("{} requires {} replicas, but this cluster can place only {}: add nodes, or "
                  "first create it with weaker settings:\n"
                  "  ostraka keyspace create {} --db {} {} --endpoint {}",
                  backup::name_of(keyspace), needed, nodes, keyspace.name, keyspace.database,
                  flags_for_fewer_nodes(keyspace, nodes), http_.address));
}

// Servers of earlier releases reject unknown fields. Such a field is dropped if omitting it has the
// same meaning for them.
base::Result<nlohmann::ordered_json> RestoredKeyspaces::order(
    const std::string& what, const backup::RestoredDatabase& restored) {
  nlohmann::ordered_json body = definition_of(restored);
  if (is_etcd(restored)) {
    OSTRAKA_ASSIGN(const auto other, find(restored.database));
    if (other.has_value()) {
      body.erase("database");  // the cluster assigns a free number
    }
  }
  auto answer = ask(what, body);
  const auto drop_if_unknown = [&](const char* field) {
    if (!answer.has_value() &&
        answer.error().context.contains(fmt::format("'{}' is no field", field))) {
      body.erase(field);
      answer = ask(what, body);
    }
  };
  if (restored.keyspace->pipeline_order == model::PipelineOrder::implied) {
    drop_if_unknown("pipeline_order");
  }
  drop_if_unknown("restored");
  return answer;
}

base::Status RestoredKeyspaces::make(const backup::RestoredDatabase& restored) {
  if (!restored.keyspace.has_value()) {
    return {};
  }
  const bool is_sharded = restored.database < backup::kMetaShardDatabases;
  bool is_ordered = false;
  for (const auto since = std::chrono::steady_clock::now();;) {
    OSTRAKA_ASSIGN(const auto there, find(restored));
    if (there.has_value() && is_renamed_ && there->name != restored.keyspace->name) {
      return base::fail(base::ErrorCode::already_exists,
                        backup::name_of(*there) + " was created during the restore");
    }
    if (there.has_value() && backup::is_serving_keys(*there)) {
      return {};
    }
    std::string problem = backup::name_of(*restored.keyspace) + " is not available yet";
    if (!there.has_value() && !is_ordered) {
      const auto made = order(is_sharded ? "keyspace/alter" : "keyspace/create", restored);
      if (!made.has_value() && made.error().code != base::ErrorCode::busy) {
        return base::fail(made.error().code,
                          fmt::format("{} cannot be created: {}",
                                      backup::name_of(*restored.keyspace), made.error().context));
      }
      is_ordered = made.has_value();
      if (is_ordered) {
        continue;
      }
      problem = made.error().context;
    } else if (!there.has_value()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("--http {} belongs to a different cluster than --endpoint: {} "
                                    "was created there and is empty",
                                    http_.address, backup::name_of(*restored.keyspace)));
    }
    OSTRAKA_TRY(client_.wait(since, problem));
  }
}

// An existing stream keeps its retention.
base::Status RestoredKeyspaces::enable_changes(const std::string& name, std::uint64_t changes_ms) {
  if (changes_ms == 0) {
    return {};
  }
  OSTRAKA_ASSIGN(const auto shown, request_with_retries("keyspace/show", {{"name", name}}));
  if (shown.value("changes_ms", nlohmann::ordered_json(0)) == 0) {
    OSTRAKA_TRY(
        request_with_retries("keyspace/alter", {{"name", name}, {"changes_ms", changes_ms}}));
  }
  return {};
}

base::Status RestoredKeyspaces::apply_late_settings(std::span<const backup::RestoredDatabase> plan,
                                                    std::uint64_t meta_shard_history_ms) {
  OSTRAKA_ASSIGN(const auto there, client_.keyspaces(0));
  for (const backup::RestoredDatabase& restored : plan) {
    const model::KeyspaceRecord* const at = target_of(restored, there);
    const std::string name = at == nullptr ? std::to_string(restored.database) : at->name;
    if (at == nullptr) {
      if (const std::uint64_t history_ms = std::exchange(meta_shard_history_ms, 0);
          history_ms != 0) {
        OSTRAKA_TRY(
            request_with_retries("keyspace/alter", {{"name", name}, {"history_ms", history_ms}}));
      }
      OSTRAKA_TRY(enable_changes(name, restored.keyspace.has_value() ? restored.keyspace->changes_ms
                                                                     : restored.changes_ms));
    } else {
      const Json fields = late_settings(restored, *at);
      for (const auto& [field, value] : fields.items()) {
        OSTRAKA_TRY(request_with_retries("keyspace/alter", {{"name", name}, {field, value}}));
      }
    }
    if (restored.size_limit != model::CacheLimit()) {
      OSTRAKA_TRY(request_with_retries(
          "keyspace/alter",
          {{"name", name},
           {"maxmemory", restored.size_limit.bytes},
           {"maxmemory_policy", codec::eviction_policy_name(restored.size_limit.policy)}}));
    }
  }
  return {};
}

}  // namespace ostraka::cli
