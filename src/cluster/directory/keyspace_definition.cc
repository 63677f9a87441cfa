#include "cluster/directory/keyspace_definition.h"

#include "base/assert.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/directory/replication_definition.h"
#include "cluster/directory/sites_definition.h"
#include "cluster/directory/zone_definition.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/membership/members.h"
#include "cluster/placement/placement.h"
#include "cluster/shared_storage/store_definition.h"
#include "codec/cluster/position.h"
#include "model/etcd_keyspace_id.h"
#include "model/replication_descriptor.h"
#include "routing/router/router.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

// An unknown field is probably a typing error, so it is rejected instead of ignored.
base::Status check_fields(const Json& json) {
  if (!json.is_object()) {
    return invalid_field("the body must be a JSON object");
  }
  for (const auto& [key, value] : json.items()) {
    if (key != "name" && key != "restored" && keyspace_settings::find(key) == nullptr) {
      return invalid_field(fmt::format("'{}' is no field of a keyspace", key));
    }
  }
  return {};
}

base::Result<std::vector<std::string>> keys_of(const Json& json, const char* field) {
  std::vector<std::string> keys;
  const auto list = json.find(field);
  if (list == json.end()) {
    return keys;
  }
  for (const Json& item : *list) {
    if (std::optional<std::string> key = key_from_json(item)) {
      keys.push_back(*std::move(key));
    }
  }
  if (!list->is_array() || keys.size() != list->size()) {
    return invalid_field(
        fmt::format("'{}' must be a list of keys, each a string or a list of bytes", field));
  }
  return keys;
}

// Admin commands read these numbers as databases 0 to 15, which such a name would shadow.
bool is_number_of_first_database(const std::string& name) {
  for (std::uint32_t number = 0; number < router::kDefaultDatabases; ++number) {
    if (name == std::to_string(number)) {
      return true;
    }
  }
  return false;
}

base::Status read_independent_settings(const Json& json, model::KeyspaceRecord& record) {
  OSTRAKA_TRY(keyspace_settings::read(json, record));
  OSTRAKA_TRY(check_zones(record));
  return check_never_splits(record);
}

base::Status read_split_points(const Json& json, std::size_t nodes,
                               KeyspaceDefinition& definition) {
  if (definition.record.partition == model::Partition::range) {
    if (json.contains("shards")) {
      return invalid_field(
          "'shards' applies to slots; for a range, give the split keys in 'split_at'");
    }
    OSTRAKA_ASSIGN(definition.split_points, keys_of(json, "split_at"));
    std::ranges::sort(definition.split_points);
    const bool distinct =
        std::ranges::adjacent_find(definition.split_points) == definition.split_points.end();
    if (!distinct ||
        (!definition.split_points.empty() && definition.split_points.front().empty())) {
      return invalid_field("'split_at' must be distinct, non-empty keys");
    }
    if (definition.split_points.size() >= kFirstShardsMax) {
      return invalid_field(fmt::format("'split_at' may be up to {} keys", kFirstShardsMax - 1));
    }
    for (const std::string& cut : definition.split_points) {
      OSTRAKA_TRY(definition.record.split_tags ? base::Status()
                                               : check_split_point(model::Partition::range, cut));
    }
    return {};
  }
  if (json.contains("split_at")) {
    return invalid_field("'split_at' applies to ranges; for slots, give the number of 'shards'");
  }
  OSTRAKA_ASSIGN(const std::uint64_t shards,
                 number_field(json, "shards", usual_shard_count(nodes), 1, kFirstShardsMax));
  definition.split_points = slot_split_points(shards);
  return {};
}

}  // namespace

std::size_t usual_shard_count(std::size_t nodes) {
  return std::clamp<std::size_t>(placement::kShardsPerNode * nodes, 1, kFirstShardsMax);
}

std::vector<std::string> slot_split_points(std::size_t shards) {
  std::vector<std::string> points;
  for (std::size_t i = 1; i < shards; ++i) {
    points.push_back(codec::slot_begin(static_cast<std::uint32_t>(i * codec::kSlots / shards)));
  }
  return points;
}

base::Status check_split_point(model::Partition partition, base::ByteView position) {
  const base::ByteView tag = codec::split_point_before(partition, position);
  if (tag != position) {
    return invalid_field(
        fmt::format("a split at '{0}' would separate keys that begin with {1}: split at '{1}', or "
                    "use a keyspace with --split-tags",
                    position, tag));
  }
  return {};
}

const char* text_of(model::Partition partition) {
  switch (partition) {
    case model::Partition::unsharded:
      return "whole";
    case model::Partition::range:
      return "range";
    case model::Partition::slots:
      return "slots";
    case model::Partition::ring:
      return "ring";
  }
  return "unknown";
}

const char* partition_text(const model::KeyspaceRecord& keyspace) {
  return !model::descriptor_of(keyspace.replication).has_shards ? "ring"
                                                                : text_of(keyspace.partition);
}

base::Result<KeyspaceDefinition> parse_keyspace(Json json, std::size_t nodes,
                                                const model::SettingsRecord& settings) {
  OSTRAKA_TRY(check_fields(json));
  KeyspaceDefinition definition;
  model::KeyspaceRecord& record = definition.record;
  OSTRAKA_ASSIGN(record.name, text_field(json, "name"));
  if (!is_valid_name(record.name)) {
    return invalid_field("'name' must be 1 to 64 letters, digits, '.', '_' or '-'");
  }
  definition.is_for_restore = json.value("restored", Json()) == true;
  // Earlier releases allowed such names, and their backups must still be restored.
  if (is_number_of_first_database(record.name) && !definition.is_for_restore) {
    return invalid_field(
        "'name' must not be a number from 0 to 15: those name the databases 0 to 15");
  }
  OSTRAKA_ASSIGN(const std::uint64_t database,
                 number_field(json, "database", 0, router::kDefaultDatabases, kDatabaseMax));
  OSTRAKA_TRY(take_sites(json, settings, record));
  OSTRAKA_TRY(choose_api(json, record));
  const bool is_etcd = record.api == model::KeyspaceApi::etcd;
  if (database == 0 && !is_etcd && !record.sites.is_multi_leader() && !json.contains("store")) {
    return invalid_field(
        fmt::format("'database' is missing: the number from {} to {} by which clients "
                    "SELECT the keyspace",
                    router::kDefaultDatabases, kDatabaseMax));
  }
  record.database = static_cast<std::uint32_t>(database);
  OSTRAKA_TRY(read_zone_fields(json, record));
  OSTRAKA_TRY(choose_replication(json, record));
  OSTRAKA_ASSIGN(const std::string partition, text_field(json, "partition"));
  if (json.contains("partition") && partition != "range" && partition != "slots") {
    return invalid_field("'partition' must be 'range' or 'slots'");
  }
  const bool is_range = partition == "range" || (partition.empty() && is_etcd);
  record.partition = is_range ? model::Partition::range : model::Partition::slots;
  record.spread = usual_spread();
  if (!model::descriptor_of(record.replication).can_split_and_merge) {
    record.split_bytes = 0;
    record.split_ops = 0;
  }
  OSTRAKA_TRY(read_independent_settings(json, record));
  OSTRAKA_TRY(read_storage(json, record));
  OSTRAKA_TRY(check_log_replicas(record));
  if (!model::descriptor_of(record.replication).has_shards) {
    record.split_bytes = 0;
    record.split_ops = 0;
    return definition;
  }
  OSTRAKA_TRY(read_split_points(json, nodes, definition));
  return definition;
}

base::Result<model::KeyspaceRecord> alter_keyspace(Json json, model::KeyspaceRecord now) {
  OSTRAKA_TRY(check_fields(json));
  if (json.contains("restored")) {
    return invalid_field("'restored' of a keyspace cannot change: it applies only at creation");
  }
  OSTRAKA_TRY(keyspace_settings::check_alterable(json, now));
  if (json.size() < 2) {
    return invalid_field("no setting to change was given");
  }
  OSTRAKA_TRY(alter_sites(json, now));
  OSTRAKA_TRY(read_zone_fields(json, now));
  OSTRAKA_TRY(read_replication_fields(json, now));
  OSTRAKA_TRY(read_independent_settings(json, now));
  OSTRAKA_TRY(check_log_replicas(now));
  return now;
}

base::Status adapt_to_version(model::KeyspaceRecord& record, model::ClusterVersion version,
                              bool is_new) {
  using model::PipelineOrder;
  const bool can_be_stored = version >= model::kClusterVersionPipelineOrder;
  if (is_new && can_be_stored && record.pipeline_order == PipelineOrder::implied &&
      model::descriptor_of(record.replication).has_shards &&
      record.api == model::KeyspaceApi::redis) {
    record.pipeline_order = PipelineOrder::connection;
  }
  // Unless database 0 is being sharded, 0 in a new record means that assign_database() follows.
  const bool is_unassigned =
      is_new && record.database == 0 && record.phase == model::MigrationPhase::serving;
  const std::uint32_t database = is_unassigned ? kDatabaseMax : record.database;
  if (record.pipeline_order == model::implied_pipeline_order(database)) {
    record.pipeline_order = PipelineOrder::implied;
  }
  return keyspace_settings::check_record_version(record, version);
}

base::Status assign_database(const model::Directory& directory, model::KeyspaceRecord& record) {
  if (record.database != 0) {
    return {};
  }
  std::set<std::uint32_t> used;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    used.insert(keyspace.database);
  }
  for (std::uint32_t number = kDatabaseMax; number >= router::kDefaultDatabases; --number) {
    if (!used.contains(number)) {
      record.database = number;
      return {};
    }
  }
  return base::fail(base::ErrorCode::already_exists, "all database numbers are in use");
}

std::vector<model::NodeId> log_only_founders(const model::Directory& directory,
                                             const model::KeyspaceRecord& keyspace,
                                             const std::vector<model::ReplicaNode>& founders) {
  std::vector<model::NodeId> nodes;
  for (const model::ReplicaNode& founder : founders) {
    if (placement::is_log_zone(keyspace,
                               model::zone_in(model::labels_of(directory, founder.node)))) {
      nodes.push_back(founder.node);
    }
  }
  std::ranges::sort(nodes);
  return nodes;
}

NewKeyspace add_keyspace(model::Directory& directory, const KeyspaceDefinition& definition,
                         const std::vector<std::vector<model::ReplicaNode>>& initial_members) {
  OSTRAKA_ASSERT(initial_members.size() == definition.split_points.size() + 1,
                 "each shard has initial members");
  NewKeyspace added{.record = definition.record, .shards = {}};
  added.record.id =
      added.record.api == model::KeyspaceApi::etcd
          ? model::etcd_keyspace_id(directory.next_keyspace, definition.is_for_restore)
          : directory.next_keyspace;
  directory.next_keyspace = model::KeyspaceId(added.record.id.value() + 1);
  for (std::size_t i = 0; i < initial_members.size(); ++i) {
    model::ShardRecord shard;
    shard.id = model::with_engine(directory.next_shard, added.record.engine);
    shard.id = added.record.store.empty() ? shard.id : model::with_shared_storage(shard.id);
    directory.next_shard = model::ShardId(directory.next_shard.value() + 1);
    shard.bounds = {
        .keyspace = added.record.id,
        .partition = added.record.partition,
        .lower = i == 0 ? std::string() : definition.split_points[i - 1],
        .upper = i == definition.split_points.size() ? std::string() : definition.split_points[i],
        .splits_tags = added.record.split_tags,
        .site = added.record.sites.local,
        .member_order = added.record.member_order};
    shard.initial_members = initial_members[i];
    shard.replica_nodes = initial_members[i];
    shard.log_only_nodes = log_only_founders(directory, added.record, shard.initial_members);
    if (model::descriptor_of(added.record.replication).has_external_configuration) {
      init_primary_config(added.record.replication, shard);
    }
    added.shards.push_back(std::move(shard));
  }
  return added;
}

model::ShardRecord expect_split(model::Directory& directory, const model::ShardRecord& parent,
                                std::string position) {
  model::ShardRecord child;
  child.id = model::in_range_of(parent.id, directory.next_shard);
  child.bounds = parent.bounds;
  child.bounds.lower = std::move(position);
  child.replica_nodes = parent.replica_nodes;
  child.log_only_nodes = parent.log_only_nodes;
  child.expected = true;
  directory.next_shard = model::ShardId(directory.next_shard.value() + 1);
  return child;
}

void finish_split(model::ShardRecord& parent, model::ShardRecord& child) {
  child.bounds.upper = parent.bounds.upper;
  parent.bounds.upper = child.bounds.lower;
  parent.bounds.epoch = parent.bounds.epoch.next();
  child.bounds.epoch = parent.bounds.epoch;
  child.expected = false;
}

}  // namespace ostraka::cluster
