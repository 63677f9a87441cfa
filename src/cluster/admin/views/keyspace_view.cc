#include "cluster/admin/views/keyspace_view.h"

#include "cluster/admin/views/replication_guarantees.h"
#include "cluster/directory/key_text.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/keyspace_settings/settings.h"
#include "cluster/migration/migration_records.h"
#include "cluster/placement/overview.h"
#include "codec/cluster/migration_fence.h"
#include "codec/cluster/position.h"
#include "model/replication_descriptor.h"
#include "routing/leaderless/membership/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;
using placement::NodeInfo;
using placement::ReplicaInfo;

// "n2", "n2 and n3"
std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text;
}

Json view_of_move(const model::KeyspaceRecord& keyspace, const codec::MigrationProgress& progress) {
  const char* step = progress.pass == 0 ? "copying" : "catching up";
  if (cluster::is_switching(keyspace.phase)) {
    step = "switching";  // a cancellation is only a request so far
  } else if (progress.is_rolled_back || keyspace.phase == model::MigrationPhase::serving) {
    step = "clearing up";
  }
  const bool is_converting = cluster::is_converting(keyspace);
  const bool ends_unsharded =
      !is_converting && cluster::is_source(keyspace.phase) != progress.is_rolled_back;
  Json move{
      {"to", cluster::text_of(ends_unsharded ? model::Partition::unsharded : keyspace.partition)},
      {"step", step},
      {"keys", progress.keys},
      {"bytes", progress.bytes}};
  if (is_converting && !progress.is_rolled_back) {
    move["to"] = progress.is_replacement ? "its replacement" : "new shards";
    move["target_id"] = keyspace.succession.target.value();
  }
  return move;
}

const char* why_hidden(const model::KeyspaceRecord& keyspace) {
  if (is_migrating(keyspace)) {
    return "new shards that do not serve yet";
  }
  if (keyspace.phase == model::MigrationPhase::replaced) {
    return "replaced data, kept until you drop it";
  }
  return keyspace.phase == model::MigrationPhase::retired
             ? "former shards, kept for backups and for the history retention"
             : "former shards, kept for their part of the change stream";
}

// None for a keyspace without a ring.
std::optional<int> replicas_on_ring(const model::KeyspaceRecord& keyspace) {
  const base::Result<leaderless::Layout> layout = leaderless::decode_layout(keyspace.ring);
  if (!layout.has_value()) {
    return std::nullopt;
  }
  const std::size_t nodes = layout->nodes(layout->next).size();
  return static_cast<int>(std::min<std::size_t>(nodes, keyspace.replicas));
}

// Links that are down between a primary and its replicas. From a third node both ends look healthy
// and the replica seems to lag, so its lag is removed from `shard`. `report` may be null.
std::vector<std::string> take_broken_links(placement::ShardInfo& shard,
                                           const model::ShardRecord& record,
                                           const cluster::ShardReport* report,
                                           const placement::ClusterInfo& cluster_info,
                                           const NameOfNode& name_of) {
  std::vector<std::string> links;
  const bool is_evaluated = record.primary_config && report != nullptr && !shard.leader.is_none();
  for (ReplicaInfo& replica : shard.replicas) {
    if (!is_evaluated || replica.node == shard.leader) {
      continue;
    }
    const auto copy =
        std::ranges::find(report->replicas, replica.node, &cluster::ReportedReplica::node);
    const auto node = std::ranges::find(cluster_info.nodes, replica.node, &NodeInfo::id);
    if (copy == report->replicas.end() || copy->answers || node == cluster_info.nodes.end() ||
        !node->alive) {
      continue;
    }
    const model::PrimaryConfig& now = *record.primary_config;
    const bool blocks = model::has_mode(now.rules, model::BackupMode::protection) &&
                        std::ranges::find(now.backups, replica.node) != now.backups.end();
    links.push_back(fmt::format("{}{} runs, but does not answer {}: check the link",
                                blocks ? "no service: " : "", name_of(replica.node),
                                name_of(shard.leader)));
    replica.caught_up = true;
  }
  return links;
}

}  // namespace

Json view_of_unsharded(std::uint32_t database) {
  return {{"name", std::to_string(database)}, {"database", database}, {"partition", "whole"}};
}

Json definition_of(const model::KeyspaceRecord& keyspace) {
  Json definition = cluster::keyspace_settings::view_of(keyspace);
  if (keyspace.succession != model::Succession() || is_hidden(keyspace)) {
    definition["id"] = keyspace.id.value();
  }
  if (is_hidden(keyspace)) {
    definition["database"] = database_of(keyspace);
    definition["hidden"] = why_hidden(keyspace);
  }
  if (const auto progress = codec::decode_progress(keyspace.progress); progress.has_value()) {
    definition["move"] = view_of_move(keyspace, *progress);
  }
  return definition;
}

model::KeyspaceRecord as_in_force(model::KeyspaceRecord keyspace,
                                  const model::Directory& directory) {
  if (const auto ring = leaderless::parse_definition(keyspace); ring.has_value()) {
    keyspace.replication.read_quorum = ring->read_quorum;
    keyspace.replication.write_quorum = ring->write_quorum;
    // The old quorums belong to the old replication factor.
    keyspace.replicas = ring->layout.quorums_now == ring->layout.quorums_next
                            ? keyspace.replicas
                            : ring->layout.now.replicas;
  } else {
    keyspace.replication = cluster::rules_in_force(keyspace, directory.shards);
  }
  return keyspace;
}

Json view_of_guarantees(const model::KeyspaceRecord& keyspace, int voters) {
  const Guarantees promises = guarantees_of(keyspace, voters);
  model::KeyspaceRecord as_it_is = keyspace;
  as_it_is.replicas = static_cast<std::uint8_t>(voters);
  as_it_is.log_replicas.clear();
  Json view{{"write", promises.write},
            {"read", promises.read},
            {"session", session_guarantee(as_it_is)},
            {"loss", promises.loss},
            {"outage", promises.outage}};
  if (keyspace.api == model::KeyspaceApi::etcd) {
    view.erase("session");
  }
  return view;
}

std::vector<std::string> problems_of(const placement::ShardInfo& shard,
                                     const model::KeyspaceRecord& keyspace,
                                     const placement::ClusterInfo& cluster_info,
                                     const NameOfNode& name_of) {
  std::vector<std::string> silent;
  std::vector<std::string> behind;
  std::vector<std::string> coming;
  std::size_t voters = 0;
  for (const ReplicaInfo& replica : shard.replicas) {
    const auto node = std::ranges::find(cluster_info.nodes, replica.node, &NodeInfo::id);
    voters += replica.voter ? 1 : 0;
    if (node == cluster_info.nodes.end() || !node->alive) {
      silent.push_back(name_of(replica.node));
    } else if (!replica.voter) {
      coming.push_back(name_of(replica.node));
    } else if (!replica.caught_up) {
      behind.push_back(name_of(replica.node));
    }
  }
  std::vector<std::string> troubles;
  const auto do_not = [](const std::vector<std::string>& names) {
    return joined(names) + (names.size() == 1 ? " does not answer" : " do not answer");
  };
  if (shard.leader.is_none()) {
    troubles.push_back("no leader" + (silent.empty() ? "" : ": " + do_not(silent)));
    if (silent.size() > voters / 2 && model::descriptor_of(shard.id).needs_majority) {
      troubles.back() += "; start them, or see 'ostraka shard recover'";
    }
    return troubles;
  }
  if (!silent.empty()) {
    troubles.push_back("a replica is missing: " + do_not(silent));
  }
  if (!behind.empty()) {
    troubles.push_back(joined(behind) + (behind.size() == 1 ? " is behind" : " are behind"));
  }

  const std::size_t wanted = model::voter_count_of(keyspace);
  if (voters < wanted) {  // otherwise a replica is only being rebalanced
    troubles.push_back(fmt::format("{} of {} replicas{}", voters, wanted,
                                   coming.empty() ? "" : ", being copied to " + joined(coming)));
  }
  return troubles;
}

std::vector<std::string> placement_problems_of(const model::KeyspaceRecord& keyspace,
                                               const placement::ClusterInfo& cluster_info,
                                               const NameOfNode& name_of) {
  std::vector<std::string> texts;
  for (const placement::PlacementProblem& lack :
       placement::placement_problems(cluster_info, name_of)) {
    if (lack.keyspace == keyspace.id) {
      texts.push_back(lack.text);
    }
  }
  return texts;
}

Json view_of(const model::KeyspaceRecord& keyspace, const model::Directory& directory,
             const std::map<model::ShardId, cluster::ReceivedShardReport>& heard,
             const placement::ClusterInfo& cluster_info, const NameOfNode& name_of) {
  Json shards = Json::array();
  std::uint64_t bytes = 0;
  std::uint64_t operations = 0;
  int fewest_voters =
      replicas_on_ring(keyspace).value_or(static_cast<int>(model::voter_count_of(keyspace)));
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged) {
      continue;
    }
    const auto seen = std::ranges::find(cluster_info.shards, shard.id, &placement::ShardInfo::id);
    const auto known = heard.find(shard.id);
    const bool is_led = seen != cluster_info.shards.end() && !seen->leader.is_none();
    const cluster::ShardReport* report = known == heard.end() ? nullptr : &known->second.report;
    bytes += report == nullptr ? 0 : report->bytes;
    operations += is_led && report != nullptr ? report->operations : 0;
    const std::ptrdiff_t voters = seen == cluster_info.shards.end()
                                      ? std::ssize(shard.replica_nodes)
                                      : std::ranges::count_if(seen->replicas, &ReplicaInfo::voter);
    fewest_voters = std::min(fewest_voters, static_cast<int>(voters));
    Json replicas = Json::array();
    for (const model::ReplicaNode& replica_node : shard.replica_nodes) {
      replicas.push_back(name_of(replica_node.node));
    }
    std::vector<std::string> troubles;
    if (seen != cluster_info.shards.end()) {
      placement::ShardInfo judged = *seen;
      troubles = take_broken_links(judged, shard, report, cluster_info, name_of);
      std::ranges::move(problems_of(judged, keyspace, cluster_info, name_of),
                        std::back_inserter(troubles));
    }
    shards.push_back(
        {{"id", shard.id.value()},
         {"range", cluster::range_text(shard.bounds)},
         {"leader", is_led ? Json(name_of(seen->leader)) : Json()},
         {"copies", std::move(replicas)},
         {"operations", is_led && report != nullptr ? Json(report->operations) : Json()},
         {"bytes", report == nullptr ? Json() : Json(report->bytes)},
         {"troubles", std::move(troubles)}});
    for (const model::NodeId node : shard.log_only_nodes) {
      shards.back()["log_only"].push_back(name_of(node));
    }
    cluster::add_primary_config(shard, name_of, shards.back());
    cluster::add_problems(shard, cluster_info, name_of, shards.back()["troubles"]);
  }
  Json view = definition_of(keyspace);
  view["promises"] = view_of_guarantees(as_in_force(keyspace, directory), fewest_voters);
  view["bytes"] = bytes;
  view["operations"] = operations;
  view["shards"] = std::move(shards);
  view["shortcomings"] = placement_problems_of(keyspace, cluster_info, name_of);
  return view;
}

}  // namespace ostraka::admin
