#include "cluster/admin/views/node_view.h"

#include "cluster/directory/primary_backup_shards.h"
#include "cluster/placement/overview.h"
#include "routing/router/router.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

struct NodeTotals {
  std::size_t replicas = 0;
  std::size_t irreplaceable = 0;     // replicas that no other node could take
  std::set<model::NodeId> too_full;  // nodes that could take them if they had disk space
  std::size_t leads = 0;
  double operations = 0;
};

std::map<model::NodeId, NodeTotals> holdings_of(const model::Directory& directory,
                                                const placement::ClusterInfo& cluster_info) {
  std::map<model::NodeId, NodeTotals> all;
  for (const model::ShardRecord& shard : directory.shards) {
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      all[replica_node.node].replicas += shard.expected || shard.merged ? 0 : 1;
    }
  }
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    if (shard.leader.is_none()) {
      continue;
    }
    ++all[shard.leader].leads;
    all[shard.leader].operations += shard.reads + shard.writes;
    const placement::SpareCapacity room = placement::spare_capacity_for(shard, 1, cluster_info);
    const bool is_changing = placement::is_changing_voters(shard, cluster_info);
    for (const placement::ReplicaInfo& copy : shard.replicas) {
      if (copy.voter && !room.is_there && !is_changing &&
          !placement::has_spare_in_log_zone(shard, copy.node, cluster_info)) {
        ++all[copy.node].irreplaceable;
        all[copy.node].too_full.insert(room.too_full.begin(), room.too_full.end());
      }
    }
  }
  return all;
}

void add_load(const cluster::NodeReport& report, Json& row) {
  row["processor_percent"] = report.cpu / 10;
  row["memory_bytes"] = report.memory;
  row["disk_used_bytes"] = report.disk_used;
  row["disk_free_bytes"] = report.disk_free;
  row["sent_bytes"] = report.sent;
  row["reads"] = report.reads;
  row["writes"] = report.writes;
}

// Every member has a replica of the meta shard, a witness too.
void add_witness_problems(const std::vector<model::Member>& members,
                          const model::Directory& directory, Json& problems) {
  std::vector<std::uint32_t> unsharded;
  for (std::uint32_t database = 0; database < router::kDefaultDatabases; ++database) {
    if (std::ranges::none_of(directory.keyspaces, [database](const model::KeyspaceRecord& each) {
          return each.database == database && (each.phase == model::MigrationPhase::serving ||
                                               !each.succession.target.is_none());
        })) {
      unsharded.push_back(database);
    }
  }
  for (const model::Member& member : members) {
    if (!unsharded.empty() && model::is_witness(model::labels_of(directory, member.id))) {
      problems.push_back(fmt::format(
          "the witness {} stores whatever is written to the unsharded databases ({}): 'ostraka "
          "keyspace alter N --partition slots' moves a database off it",
          member.name, fmt::join(unsharded, ", ")));
    }
  }
}

}  // namespace

Json view_of_nodes(const std::vector<model::Member>& members, const model::Directory& directory,
                   const placement::ClusterInfo& cluster_info,
                   const cluster::NodeReports& reports) {
  std::map<model::NodeId, NodeTotals> holdings = holdings_of(directory, cluster_info);
  const placement::NodeNames names = [&members](model::NodeId node) {
    return std::ranges::find(members, node, &model::Member::id)->name;
  };
  Json list = Json::array();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const placement::NodeInfo& node = cluster_info.nodes[i];
    const NodeTotals& held = holdings[node.id];
    Json row{{"name", members[i].name},   {"copies", held.replicas},
             {"leads", held.leads},       {"operations", std::llround(held.operations)},
             {"draining", node.draining}, {"reachable", node.alive},
             {"labels", node.labels},     {"irreplaceable", held.irreplaceable}};
    if (!held.too_full.empty()) {
      row["no_room"] =
          placement::too_full_text({held.too_full.begin(), held.too_full.end()}, names);
    }
    if (const cluster::NodeReport* report = reports.of(node.id)) {
      add_load(*report, row);
    }
    list.push_back(std::move(row));
  }
  Json lacks = Json::array();
  for (const placement::PlacementProblem& lack :
       placement::placement_problems(cluster_info, names)) {
    lacks.push_back(lack.text);
  }
  add_witness_problems(members, directory, lacks);
  const placement::Overview overview = placement::overview(cluster_info);
  return {{"nodes", std::move(list)},
          {"shards", overview.shards},
          {"without_leader", overview.without_leader},
          {"under_replicated", overview.under_replicated},
          {"short_of_backups", cluster::shards_lacking_backups(directory)},
          {"copying", overview.copying},
          {"uneven_percent",
           {{"copies", std::lround(100 * overview.imbalance.replicas)},
            {"leaders", std::lround(100 * overview.imbalance.leaders)},
            {"load", std::lround(100 * overview.imbalance.load)}}},
          {"shortcomings", std::move(lacks)}};
}

}  // namespace ostraka::admin
