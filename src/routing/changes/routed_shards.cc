#include "routing/changes/routed_shards.h"

#include "codec/resp/resp_number.h"
#include "model/shard.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <optional>

namespace ostraka::changes {
namespace {

// All requests are idempotent, so a short deadline only costs a repetition.
constexpr base::Duration kRequestDeadline = base::Duration::seconds(2);
constexpr const char* kKeyspacesUnknown = "this node does not know the keyspaces yet";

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
    return base::fail(base::ErrorCode::stale_epoch, kKeyspacesUnknown);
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

std::optional<RoutedShards::Database> RoutedShards::database_of(model::KeyspaceId id) const {
  if (!model::is_partitioned(id)) {
    return Database{.number = id.value() - 1};
  }
  const std::vector<model::KeyspaceRecord>& all = router_.map().directory().keyspaces;
  const model::KeyspaceRecord* record = router_.map().keyspace(id);
  if (record == nullptr) {
    const auto heir = std::ranges::find(all, id, model::lineage_of);
    record = heir == all.end() ? nullptr : &*heir;
  }
  if (record != nullptr && is_hidden(*record) && is_migrating(*record)) {
    return std::nullopt;  // it is about to replace the database, whose changes are not its own
  }
  if (record != nullptr) {
    const std::uint32_t number = model::database_of(*record);
    return Database{
        .number = number,
        .origin = number < router::kDefaultDatabases ? model::KeyspaceId() : origin_of(*record)};
  }
  const auto seen = seen_.find(id);
  return seen == seen_.end() ? std::nullopt : std::optional(seen->second);
}

base::Result<Keyspace> RoutedShards::keyspace(model::KeyspaceId id) {
  if (id == model::kFunctionKeyspace) {
    return Keyspace{.id = id, .name = "functions"};
  }
  const std::optional<Database> database = database_of(id);
  const std::optional<router::Database> serving =
      database.has_value() ? router_.database(database->number) : std::nullopt;
  if (!serving.has_value() || serving->origin != database->origin) {
    // A node that repairs its replica of the meta shard replays older directories.
    return router_.knows_databases()
               ? base::fail(base::ErrorCode::not_found, "the keyspace was dropped")
               : base::fail(base::ErrorCode::stale_epoch, kKeyspacesUnknown);
  }
  Keyspace found{.id = serving->keyspace,
                 .database = database->number,
                 .name = std::to_string(database->number),
                 .origin = database->origin,
                 .id_tag = id_tag_in(router_.map().directory().settings.parameters)};
  if (const model::KeyspaceRecord* const record = router_.map().keyspace(found.id)) {
    seen_[found.id] = *database;
    found.name = record->name;
    found.declares_stream = record->changes_ms != 0;
    found.needs_real_time = record->commit_wait_ms != 0 || record->sites.is_multi_leader();
    if (record->succession.continues_unsharded) {
      found.predecessors.emplace_back(found.database + 1);
    }
  }
  for (const model::KeyspaceRecord& record : router_.map().directory().keyspaces) {
    if (record.database == (found.database | model::kHiddenDatabase) &&
        (record.phase == model::MigrationPhase::retired ||
         record.phase == model::MigrationPhase::vacated)) {
      found.predecessors.push_back(record.id);
      seen_[record.id] = *database;
    }
  }
  return found;
}

std::vector<std::uint32_t> RoutedShards::databases() {
  std::vector<std::uint32_t> numbers(router::kDefaultDatabases);
  std::iota(numbers.begin(), numbers.end(), 0U);
  std::ranges::copy(router_.created_databases(), std::back_inserter(numbers));
  return numbers;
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
