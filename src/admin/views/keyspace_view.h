// Keyspaces and their shards as operators read them: in words, and with what is wrong.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "placement/cluster_info.h"

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::admin {

using NameOfNode = std::function<std::string(model::NodeId)>;

[[nodiscard]] const char* text_of(model::Partition partition);
// The same, or "ring" of a leaderless one.
[[nodiscard]] const char* partition_text(const model::KeyspaceRecord& keyspace);
// Of one of databases 0 to 15 that has no keyspace of its own.
[[nodiscard]] nlohmann::ordered_json view_of_unsharded(std::uint32_t database);
// As it was defined, and how far it is if it moves.
[[nodiscard]] nlohmann::ordered_json definition_of(const model::KeyspaceRecord& keyspace);

// Why the shard is not as it shall be: "no leader: n2 and n3 do not answer"; empty when it is.
[[nodiscard]] std::vector<std::string> problems_of(const placement::ShardInfo& shard,
                                                   const model::KeyspaceRecord& keyspace,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const NameOfNode& name_of);

// What it wants and cannot have with the nodes there are, and which shards are not spread.
[[nodiscard]] std::vector<std::string> placement_problems_of(
    const model::KeyspaceRecord& keyspace, const placement::ClusterInfo& cluster_info,
    const NameOfNode& name_of);

// The definition, the shards with their copies, size and load, and what is wrong.
[[nodiscard]] nlohmann::ordered_json view_of(
    const model::KeyspaceRecord& keyspace, const model::Directory& directory,
    const std::map<model::ShardId, cluster::ReceivedShardReport>& heard,
    const placement::ClusterInfo& cluster_info, const NameOfNode& name_of);

}  // namespace ostraka::admin
