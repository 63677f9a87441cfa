#include "cluster/web_console/directory_views.h"

#include "cluster/admin/views/keyspace_view.h"
#include "cluster/admin/views/replication_guarantees.h"
#include "cluster/directory/key_text.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/json_text.h"
#include "cluster/migration/migration_records.h"
#include "codec/command/cache_text.h"
#include "model/cache_lookup.h"
#include "model/replication_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace ostraka::web_console {
namespace {

using Json = nlohmann::ordered_json;

struct KeyspaceTotals {
  std::size_t shards = 0;
  std::size_t led = 0;
  std::uint64_t bytes = 0;
  std::uint64_t operations = 0;
  std::size_t fewest_voters = SIZE_MAX;
};

std::map<model::KeyspaceId, KeyspaceTotals> totals_of(const LocalView& view) {
  std::map<model::KeyspaceId, KeyspaceTotals> all;
  for (const model::ShardRecord& shard : view.directory.shards) {
    if (shard.expected || shard.merged) {
      continue;
    }
    KeyspaceTotals& totals = all[shard.bounds.keyspace];
    ++totals.shards;
    std::size_t voters = shard.replica_nodes.size();
    if (const cluster::ReceivedShardReport* heard = view.reports.recent_report(shard.id)) {
      ++totals.led;
      totals.bytes += heard->report.bytes;
      totals.operations += heard->report.operations;
      voters = static_cast<std::size_t>(
          std::ranges::count(heard->report.replicas, true, &cluster::ReportedReplica::votes));
    }
    totals.fewest_voters = std::min(totals.fewest_voters, std::max<std::size_t>(voters, 1));
  }
  return all;
}

// The guarantees are those of the replicas that exist, which may be fewer than were asked for.
Json keyspace_json(const model::KeyspaceRecord& keyspace, const KeyspaceTotals& totals,
                   std::size_t members) {
  const auto voters =
      std::min<std::size_t>({model::voter_count_of(keyspace), totals.fewest_voters, members});
  const admin::Guarantees promises = admin::guarantees_of(keyspace, static_cast<int>(voters));
  Json out = admin::definition_of(keyspace);
  out["shards"] = totals.shards;
  out["led"] = totals.led;
  out["bytes"] = totals.bytes;
  out["operations"] = totals.operations;
  out["promises"] = {{"write", promises.write},
                     {"read", promises.read},
                     {"loss", promises.loss},
                     {"outage", promises.outage}};
  return out;
}

Json size_limits_json(const model::Directory& directory) {
  std::map<std::uint32_t, model::CacheId> ids;  // by database
  for (std::uint32_t database = 0; database < model::kDatabasesWithOwnLimit; ++database) {
    ids[database] = model::cache_id_of_database(database);
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    ids[database_of(keyspace)] = model::cache_id_of(keyspace);
  }
  Json limits = Json::array();
  for (const auto& [database, id] : ids) {
    if (const auto limit = model::cache_record_of(directory, id).limit; limit.bytes != 0) {
      limits.push_back({{"database", database},
                        {"maxmemory", limit.bytes},
                        {"maxmemory_policy", codec::eviction_policy_name(limit.policy)}});
    }
  }
  return limits;
}

}  // namespace

std::string conversion_text(const model::KeyspaceRecord& from, const model::KeyspaceRecord& to) {
  std::vector<std::string> changes;
  if (from.replication.kind != to.replication.kind) {
    changes.emplace_back(model::name_of(to.replication.kind));
  } else if (from.engine != to.engine) {
    changes.push_back(admin::definition_of(to).value("engine", "the cluster's engine"));
  }
  if (from.partition != to.partition) {
    changes.emplace_back(cluster::text_of(to.partition));
  }
  if (from.store != to.store) {
    changes.emplace_back(to.store.empty() ? "local storage" : "shared storage");
  }
  return changes.empty() ? "new shards" : fmt::format("{}", fmt::join(changes, ", "));
}

std::string conversion_text(const model::Directory& directory,
                            const model::KeyspaceRecord& keyspace) {
  if (!cluster::is_converting(keyspace)) {
    return cluster::is_source(keyspace.phase) ? kUnshardedText
                                              : cluster::text_of(keyspace.partition);
  }
  const model::KeyspaceRecord* const target =
      cluster::record_with_id(directory, keyspace.succession.target);
  if (target == nullptr) {
    return "new shards";
  }
  return lineage_of(*target) == lineage_of(keyspace) ? conversion_text(keyspace, *target)
                                                     : "its replacement";
}

std::string directory_json(const LocalView& view) {
  std::map<model::KeyspaceId, KeyspaceTotals> totals = totals_of(view);
  Json keyspaces = Json::array();
  for (const model::KeyspaceRecord& keyspace : view.directory.keyspaces) {
    if (is_hidden(keyspace)) {
      continue;
    }
    Json row = keyspace_json(keyspace, totals[keyspace.id], view.members);
    if (is_migrating(keyspace) && !cluster::is_cancelled(keyspace)) {
      row["move"]["target"] = conversion_text(view.directory, keyspace);
      if (cluster::is_converting(keyspace)) {
        row["move"]["target_bytes"] = totals[keyspace.succession.target].bytes;
      }
    }
    keyspaces.push_back(std::move(row));
  }
  Json nodes = Json::array();
  for (const model::NodeRecord& node : view.directory.nodes) {
    nodes.push_back(
        {{"name", view.name_of(node.id)}, {"labels", node.labels}, {"draining", node.draining}});
  }
  return cluster::to_text(Json{{"keyspaces", std::move(keyspaces)},
                               {"nodes", std::move(nodes)},
                               {"limits", size_limits_json(view.directory)}});
}

std::string local_shards_json(const LocalView& view) {
  std::map<model::KeyspaceId, std::string> names;
  for (const model::KeyspaceRecord& keyspace : view.directory.keyspaces) {
    names[keyspace.id] = keyspace.name;
  }
  Json shards = Json::array();
  std::size_t total = 0;
  for (const model::ShardRecord& shard : view.directory.shards) {
    if (shard.expected || shard.merged || ++total > kListedShardsMax) {
      continue;
    }
    Json replicas = Json::array();
    for (const model::ReplicaNode& replica : shard.replica_nodes) {
      replicas.push_back(view.name_of(replica.node));
    }
    const cluster::ReceivedShardReport* heard = view.reports.recent_report(shard.id);
    const bool is_led = heard != nullptr;
    shards.push_back({{"id", shard.id.value()},
                      {"keyspace", names[shard.bounds.keyspace]},
                      {"range", cluster::range_text(shard.bounds)},
                      {"leader", is_led ? Json(view.name_of(heard->leader)) : Json()},
                      {"copies", std::move(replicas)},
                      {"operations", is_led ? Json(heard->report.operations) : Json()},
                      {"bytes", is_led ? Json(heard->report.bytes) : Json()}});
  }
  return cluster::to_text(Json{{"shards", std::move(shards)}, {"total", total}});
}

}  // namespace ostraka::web_console
