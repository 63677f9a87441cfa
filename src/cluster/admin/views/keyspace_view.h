// Renders keyspaces and their shards for operators, including their problems.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::admin {

using NameOfNode = std::function<std::string(model::NodeId)>;

// The view of one of databases 0 to 15 that has no keyspace of its own.
[[nodiscard]] nlohmann::ordered_json view_of_unsharded(std::uint32_t database);
// The keyspace's definition, with its progress if it is being resharded.
[[nodiscard]] nlohmann::ordered_json definition_of(const model::KeyspaceRecord& keyspace);
// The keyspace with the rules or quorums that are in force, while others are wanted.
[[nodiscard]] model::KeyspaceRecord as_in_force(model::KeyspaceRecord keyspace,
                                                const model::Directory& directory);
// The guarantees as texts, if the keyspace's smallest shard, or its ring, has `voters` voters.
[[nodiscard]] nlohmann::ordered_json view_of_guarantees(const model::KeyspaceRecord& keyspace,
                                                        int voters);

// The shard's problems, such as "no leader: n2 and n3 do not answer"; empty if it is healthy.
[[nodiscard]] std::vector<std::string> problems_of(const placement::ShardInfo& shard,
                                                   const model::KeyspaceRecord& keyspace,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const NameOfNode& name_of);

// The keyspace's requirements that the current nodes cannot meet, and the shards not spread.
[[nodiscard]] std::vector<std::string> placement_problems_of(
    const model::KeyspaceRecord& keyspace, const placement::ClusterInfo& cluster_info,
    const NameOfNode& name_of);

// The definition, the shards with their replicas, size and load, and the problems.
[[nodiscard]] nlohmann::ordered_json view_of(
    const model::KeyspaceRecord& keyspace, const model::Directory& directory,
    const std::map<model::ShardId, cluster::ReceivedShardReport>& heard,
    const placement::ClusterInfo& cluster_info, const NameOfNode& name_of);

}  // namespace ostraka::admin
