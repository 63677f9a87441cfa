// Directory records of primary-backup shards (docs/design/0021): their initial configuration, the
// operations that they do not support, and their status for operators.
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/placement/overview.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::cluster {

// Gives a new shard, whose founders are set, a primary-backup identifier and its first
// PrimaryConfig.
void init_primary_config(const model::Replication& rules, model::ShardRecord& shard);
// According to the shard's PrimaryConfig; false for other kinds of shard.
[[nodiscard]] bool is_member_of(const model::ShardRecord& shard, model::NodeId node);

// The weakest rules that a shard of the keyspace has recorded. They differ from the keyspace's own
// while these are being changed. `shards` may include those of other keyspaces.
[[nodiscard]] model::Replication rules_in_force(const model::KeyspaceRecord& keyspace,
                                                std::span<const model::ShardRecord> shards);
// Whether the keyspace is in performance mode, or a shard has yet to leave it.
[[nodiscard]] bool may_lose_writes(const model::KeyspaceRecord& keyspace,
                                   std::span<const model::ShardRecord> shards);

// Errors: invalid_argument (the keyspace would split by size or load).
[[nodiscard]] base::Status check_never_splits(const model::KeyspaceRecord& keyspace);
// Errors: no_quorum (too few replicas to accept a write).
[[nodiscard]] base::Status check_initial_members(const model::KeyspaceRecord& keyspace,
                                                 std::size_t initial_members);
// `what`: "split", "merged".
[[nodiscard]] std::unexpected<base::Error> unsupported_for_primary_backup(model::ShardId shard,
                                                                          std::string_view what);

// Whether the shard has fewer in-sync backups than its keyspace requires.
[[nodiscard]] bool is_short_of_backups(const model::ShardRecord& shard);
[[nodiscard]] std::uint64_t shards_lacking_backups(const model::Directory& directory);
// The path of the lost writes file, within a node's data directory.
[[nodiscard]] std::string file_of(model::ShardId shard, const model::LostWrites& lost);

// Adds the configuration to the shard's row in a reply. Adds nothing for other kinds of shard.
void add_primary_config(const model::ShardRecord& shard, const placement::NodeNames& name_of,
                        nlohmann::ordered_json& row);
void add_problems(const model::ShardRecord& shard, const placement::ClusterInfo& cluster_info,
                  const placement::NodeNames& name_of, nlohmann::ordered_json& problems);

}  // namespace ostraka::cluster
