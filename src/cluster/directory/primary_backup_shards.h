// Records of shards whose copies are appointed (docs/design/0021-appointed.md): how they begin,
// what is refused for them, and what people are told. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/directory.h"
#include "placement/cluster_info.h"
#include "placement/overview.h"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::cluster {

// Gives a new shard, which has its founders, its identifier as such and its first appointment.
void init_primary_config(const model::Replication& rules, model::ShardRecord& shard);
// By its appointment; false of other shards.
[[nodiscard]] bool is_member_of(const model::ShardRecord& shard, model::NodeId node);

// Errors: invalid_argument (it would be cut by size or load).
[[nodiscard]] base::Status check_stays_unsharded(const model::KeyspaceRecord& keyspace);
// Errors: no_quorum (with so few it would take no write).
[[nodiscard]] base::Status check_initial_members(const model::KeyspaceRecord& keyspace,
                                                 std::size_t initial_members);
// `what`: "split", "merged".
[[nodiscard]] std::unexpected<base::Error> unsupported_for_primary_backup(model::ShardId shard,
                                                                          std::string_view what);

// Shards in which fewer backups count than the keyspace says.
[[nodiscard]] std::uint64_t shards_lacking_backups(const model::Directory& directory);
// Where a node keeps them, in its data directory.
[[nodiscard]] std::string file_of(model::ShardId shard, const model::LostWrites& lost);

// To the shard's row in an answer; nothing of other shards.
void add_primary_config(const model::ShardRecord& shard, const placement::NodeNames& name_of,
                        nlohmann::ordered_json& row);
void add_problems(const model::ShardRecord& shard, const placement::ClusterInfo& cluster_info,
                  const placement::NodeNames& name_of, nlohmann::ordered_json& problems);

}  // namespace ostraka::cluster
