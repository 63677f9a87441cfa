// Parses an operator's JSON definition of a keyspace into its directory record and initial split
// points. Pure functions; every error names the invalid field and the accepted values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <vector>

namespace ostraka::cluster {

inline constexpr std::uint32_t kDatabaseMax = 65'535;
inline constexpr std::size_t kFirstShardsMax = 4'096;

[[nodiscard]] const char* text_of(model::Partition partition);
// The same, or "ring" for a leaderless keyspace.
[[nodiscard]] const char* partition_text(const model::KeyspaceRecord& keyspace);

// The labels whose values differ between the replicas of a shard by default.
[[nodiscard]] inline std::vector<std::string> usual_spread() { return {"zone"}; }

struct KeyspaceDefinition {
  model::KeyspaceRecord record;  // without an identifier
  // The initial split points. The keyspace starts with one more shard than split points.
  std::vector<std::string> split_points;
  bool is_for_restore = false;  // an etcd keyspace then refuses clients until it is loaded
};

// How many shards a new slots keyspace has by default, in a cluster with this many nodes.
[[nodiscard]] std::size_t usual_shard_count(std::size_t nodes);
// The split points that divide the slots evenly.
[[nodiscard]] std::vector<std::string> slot_split_points(std::size_t shards);

// `json` has "name" and fields of keyspace_settings/table.h, except those of the size limit.
// `nodes`: the number of nodes; a slots keyspace has two shards per node by default. A leaderless
// keyspace has no split points. With the etcd API, shared storage or multi-leader replication,
// "database" is optional: see assign_database(). Errors: invalid_argument.
[[nodiscard]] base::Result<KeyspaceDefinition> parse_keyspace(
    nlohmann::ordered_json json, std::size_t nodes, const model::SettingsRecord& settings = {});

// Returns the record with the fields in `json` applied; they are those of parse_keyspace(). Errors:
// invalid_argument, also for a field that cannot change after creation.
[[nodiscard]] base::Result<model::KeyspaceRecord> alter_keyspace(nlohmann::ordered_json json,
                                                                 model::KeyspaceRecord now);

// Called before a record is stored. A new keyspace with a log gets the pipeline order `connection`,
// unless it specifies an order or the cluster is too old. An order that the database number implies
// is not stored, so that older members can read the record. Errors: unsupported, if a setting
// needs a newer cluster version.
[[nodiscard]] base::Status adapt_to_version(model::KeyspaceRecord& record,
                                            model::ClusterVersion version, bool is_new);

// Gives a record without a database number the highest free number, far from those that operators
// usually choose. Errors: already_exists.
[[nodiscard]] base::Status assign_database(const model::Directory& directory,
                                           model::KeyspaceRecord& record);

// The records of a new keyspace and its shards, ready to add to the directory. Building them takes
// one list of founders per shard, and allocates identifiers from `directory`.
struct NewKeyspace {
  model::KeyspaceRecord record;
  std::vector<model::ShardRecord> shards;
};
[[nodiscard]] NewKeyspace add_keyspace(
    model::Directory& directory, const KeyspaceDefinition& definition,
    const std::vector<std::vector<model::ReplicaNode>>& initial_members);

// For ShardRecord::log_only_nodes of a new shard.
[[nodiscard]] std::vector<model::NodeId> log_only_founders(
    const model::Directory& directory, const model::KeyspaceRecord& keyspace,
    const std::vector<model::ReplicaNode>& founders);

// Builds the record of an expected child of `parent`, and allocates its identifier.
[[nodiscard]] model::ShardRecord expect_split(model::Directory& directory,
                                              const model::ShardRecord& parent,
                                              std::string position);
// Updates both records for a completed split.
void finish_split(model::ShardRecord& parent, model::ShardRecord& child);

// Errors: invalid_argument, if the position would separate keys that must stay in one shard.
[[nodiscard]] base::Status check_split_point(model::Partition partition, base::ByteView position);

}  // namespace ostraka::cluster
