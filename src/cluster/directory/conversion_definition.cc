#include "cluster/directory/conversion_definition.h"

#include "cluster/directory/definition_fields.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/keyspace_settings/settings.h"
#include "codec/cluster/position.h"
#include "model/replication_descriptor.h"
#include "routing/router/router.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

// Null if its records can be copied.
const char* fixed_kind_of(const model::KeyspaceRecord& keyspace) {
  if (keyspace.api == model::KeyspaceApi::etcd) {
    return "an etcd";
  }
  if (keyspace.sites.is_multi_leader()) {
    return "a multi-leader";
  }
  return model::descriptor_of(keyspace.replication).has_shards ? nullptr : "a leaderless";
}

constexpr const char* kNoChangeOfKind = "a keyspace cannot change to or from it";

std::unexpected<base::Error> refuse_kind(const std::string& kind, const char* consequence) {
  return invalid_field(fmt::format(
      "{} keyspace stores its keys differently, so {}: create another keyspace and copy the keys",
      kind, consequence));
}

bool changes(const char* field, const Json& settings, const Json& fields) {
  return fields.contains(field) && fields[field] != settings.value(field, Json());
}

std::vector<std::string> split_points_of(const model::Directory& directory,
                                         model::KeyspaceId keyspace) {
  std::vector<std::string> points;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == keyspace && !shard.expected && !shard.merged &&
        !shard.bounds.lower.empty()) {
      points.push_back(shard.bounds.lower);
    }
  }
  return points;
}

// The source's settings, without those that the requested ones outdate.
Json inherited_fields(const model::KeyspaceRecord& source, const Json& fields) {
  Json inherited = keyspace_settings::view_of(source);
  const auto omit_if_changed = [&](const char* field, std::initializer_list<const char*> others) {
    if (changes(field, inherited, fields)) {
      std::ranges::for_each(others, [&inherited](const char* other) { inherited.erase(other); });
    }
  };
  if (changes("replication", inherited, fields)) {
    using keyspace_settings::Kinds;
    for (const keyspace_settings::Setting& setting : keyspace_settings::table()) {
      if (setting.kinds != Kinds::all && setting.kinds != Kinds::sharded) {
        inherited.erase(setting.field);
      }
    }
  }
  // Only consensus splits shards. Shared storage stays, because the data may not fit on the nodes.
  omit_if_changed("replication", {"split_bytes", "split_ops", "split_tags"});
  omit_if_changed("mode", {"sync", "alone_after_ms"});
  omit_if_changed("storage", {"store"});
  omit_if_changed("zone_replicas", {"replicas"});
  return inherited;
}

// As many shards as now, or the same ranges.
void inherit_split_points(const model::Directory& directory, const model::KeyspaceRecord& source,
                          KeyspaceDefinition& target) {
  std::vector<std::string> points = split_points_of(directory, source.id);
  if (target.record.partition == model::Partition::slots) {
    target.split_points = slot_split_points(std::min(points.size() + 1, kFirstShardsMax));
  } else if (source.partition == model::Partition::range) {
    const std::size_t stride = (points.size() / kFirstShardsMax) + 1;
    for (std::size_t i = stride - 1; i < points.size(); i += stride) {
      const std::string point(target.record.split_tags
                                  ? base::ByteView(points[i])
                                  : codec::split_point_before(model::Partition::range, points[i]));
      if (point > (target.split_points.empty() ? std::string() : target.split_points.back())) {
        target.split_points.push_back(point);
      }
    }
  }
}

bool names_shards(const Json& fields) {
  return fields.contains("shards") || fields.contains("split_at");
}

}  // namespace

base::Status check_may_migrate(const model::Directory& directory,
                               const model::KeyspaceRecord& keyspace) {
  if (const char* const kind = fixed_kind_of(keyspace)) {
    return refuse_kind(kind, "it cannot replace a keyspace or be replaced");
  }
  if (may_lose_writes(keyspace, directory.shards)) {
    return invalid_field(
        "a failover in performance mode could undo the cutover: make this change in another mode, "
        "and change 'mode' separately");
  }
  return {};
}

base::Result<KeyspaceDefinition> define_target(const model::Directory& directory,
                                               const model::KeyspaceRecord& source,
                                               const Json& fields) {
  if (const char* const kind = fixed_kind_of(source)) {
    return refuse_kind(kind, changes("replication", keyspace_settings::view_of(source), fields)
                                 ? kNoChangeOfKind
                                 : "it takes no change that needs a copy");
  }
  if (const Json kind = fields.value("replication", Json());
      kind == "leaderless" || kind == "multi-leader") {
    return refuse_kind("a " + kind.get<std::string>(), kNoChangeOfKind);
  }
  for (const auto& [field, value] : fields.items()) {
    const keyspace_settings::Setting* const setting = keyspace_settings::find(field);
    if (setting != nullptr && setting->fixed != nullptr &&
        setting->kinds == keyspace_settings::Kinds::all &&
        !keyspace_settings::changes_by_copy(field)) {
      OSTRAKA_TRY(keyspace_settings::check_alterable(Json{{field, value}}, source));
    }
  }
  Json merged = inherited_fields(source, fields);
  merged.update(fields);
  if (fields.contains("store") && !fields.contains("storage")) {
    merged["storage"] = "shared";
  }
  // Creation would refuse the name and the number of some existing keyspaces.
  merged["name"] = "target";
  merged["database"] = router::kDefaultDatabases;
  OSTRAKA_ASSIGN(KeyspaceDefinition target, parse_keyspace(std::move(merged), /*nodes=*/1));
  target.record.name = source.name;
  target.record.database = source.database;
  if (!names_shards(fields)) {
    inherit_split_points(directory, source, target);
  }
  return target;
}

bool has_layout_of(const model::Directory& directory, const model::KeyspaceRecord& keyspace,
                   const KeyspaceDefinition& target, const Json& fields) {
  const model::KeyspaceRecord& other = target.record;
  return keyspace.partition == other.partition &&
         keyspace.replication.kind == other.replication.kind && keyspace.engine == other.engine &&
         keyspace.store == other.store && keyspace.split_tags == other.split_tags &&
         (!names_shards(fields) || split_points_of(directory, keyspace.id) == target.split_points);
}

model::Succession succession_after(const model::KeyspaceRecord& source,
                                   model::Partition partition) {
  return {
      .origin = origin_of(source),
      .lineage = lineage_of(source),
      .continues_unsharded = source.succession.continues_unsharded,
      .is_repartitioned = source.succession.is_repartitioned != (partition != source.partition)};
}

}  // namespace ostraka::cluster
