#include "routing/changes/routed_shards.h"

#include "codec/resp/resp_number.h"
#include "model/shard.h"

#include <optional>

namespace ostraka::changes {
namespace {

// All requests are idempotent, so a short deadline only costs a repetition.
constexpr base::Duration kRequestDeadline = base::Duration::seconds(2);

std::optional<std::uint32_t> database_named(const router::ShardMap& map, std::string_view name) {
  if (const model::KeyspaceRecord* const record = map.named(name)) {
    return record->database;
  }
  const auto number = static_cast<std::uint32_t>(codec::parse_resp_unsigned(name).value_or(0));
  return name == std::to_string(number) ? std::optional(number) : std::nullopt;
}

}  // namespace

base::Result<Keyspace> RoutedShards::named(std::string_view name) {
  const std::optional<std::uint32_t> number = database_named(router_.map(), name);
  const std::optional<router::Database> database =
      number.has_value() ? router_.database(*number) : std::nullopt;
  const bool has_streams = cluster_version_() >= model::kClusterVersionChangeStreams;
  if ((!database.has_value() || !has_streams) && !router_.knows_databases()) {
    return base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspaces yet");
  }
  if (!database.has_value()) {
    return base::fail(base::ErrorCode::not_found, "no keyspace has this name");
  }
  if (database->is_etcd) {
    return base::fail(base::ErrorCode::unsupported,
                      "an etcd keyspace has no change stream: use a watch");
  }
  if (database->partition == model::Partition::ring) {
    return base::fail(base::ErrorCode::unsupported,
                      "a leaderless keyspace has no change stream, because its writes have no "
                      "common order");
  }
  if (!has_streams) {
    return base::fail(base::ErrorCode::unsupported, "change streams need cluster version 5");
  }
  return keyspace(database->keyspace);
}

base::Result<Keyspace> RoutedShards::keyspace(model::KeyspaceId id) {
  if (id == model::kFunctionKeyspace) {
    return Keyspace{.id = id, .name = "functions"};
  }
  Keyspace found{.id = id, .database = id.value() - 1, .name = std::to_string(id.value() - 1)};
  if (model::is_partitioned(id)) {
    const model::KeyspaceRecord* const record = router_.map().keyspace(id);
    if (record == nullptr) {
      return of_default_databases_.contains(id)
                 ? base::fail(base::ErrorCode::cursor_too_old, "the database was resharded")
                 : base::fail(base::ErrorCode::not_found, "the keyspace was dropped");
    }
    if (record->database < router::kDefaultDatabases) {
      of_default_databases_.insert(id);
    }
    found = {.id = id,
             .database = record->database,
             .name = record->name,
             .declares_stream = record->changes_ms != 0,
             .needs_real_time = record->commit_wait_ms != 0 || record->sites.is_multi_leader()};
  }
  const std::optional<router::Database> serving = router_.database(found.database);
  if (!serving.has_value() || serving->keyspace != id) {
    return base::fail(base::ErrorCode::cursor_too_old, "the database was resharded");
  }
  return found;
}

std::vector<std::uint32_t> RoutedShards::databases() {
  std::set<std::uint32_t> numbers;
  for (std::uint32_t number = 0; number < router::kDefaultDatabases; ++number) {
    numbers.insert(number);
  }
  for (const model::KeyspaceRecord& record : router_.map().directory().keyspaces) {
    numbers.insert(record.database);
  }
  return {numbers.begin(), numbers.end()};
}

std::vector<std::string> RoutedShards::lower_bounds(model::KeyspaceId keyspace) {
  std::vector<std::string> bounds;
  for (const model::ShardRecord& shard : router_.map().shards(keyspace)) {
    bounds.push_back(shard.bounds.lower);
  }
  return bounds;
}

model::ShardId RoutedShards::shard_at(model::KeyspaceId keyspace, base::ByteView position) {
  if (!model::is_partitioned(keyspace)) {
    return model::kMetaShard;
  }
  const model::ShardRecord* const shard = router_.map().find(keyspace, position);
  return shard == nullptr ? model::ShardId() : shard->id;
}

void RoutedShards::ask(codec::CommandBuilder request, OnResults done) {
  calls_.spawn(client_.call(std::move(request), executor_.now() + kRequestDeadline),
               std::move(done));
}

}  // namespace ostraka::changes
