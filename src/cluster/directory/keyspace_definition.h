// A keyspace as an operator describes it, in JSON, and what follows: its record and where it is cut
// first. Pure functions; every error says which field is wrong and what would be right.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

inline constexpr std::uint32_t kDatabaseMax = 65'535;
inline constexpr std::size_t kFirstShardsMax = 4'096;

// "near", "round-robin", …: the names that operators use.
[[nodiscard]] std::string_view text_of(model::ReadRouting reads);

struct KeyspaceDefinition {
  model::KeyspaceRecord record;  // without an identifier
  // Positions where it is cut at the beginning; one shard more than these.
  std::vector<std::string> split_points;
};

// {"name":…,"database":…, and, as wanted, "partition":"slots"|"range","replicas","spread":[…],
// "prefer_leader","split_bytes","split_ops","shards" (slots: evenly) or "split_at":[KEY,…]
// (range), and the fields of replication_definition.h}. `nodes`: there are; a slots keyspace that
// says no number of shards gets two for each. A leaderless one has no cuts.
// Errors: invalid_argument.
[[nodiscard]] base::Result<KeyspaceDefinition> parse_keyspace(base::ByteView json,
                                                              std::size_t nodes);

// With what the fields of `json` say; they are those of parse_keyspace(). Errors: invalid_argument,
// also for what cannot change while the keyspace is there.
[[nodiscard]] base::Result<model::KeyspaceRecord> alter_keyspace(base::ByteView json,
                                                                 model::KeyspaceRecord now);

// Called before a record is stored. Gives a new keyspace with a log the order `connection`, unless
// it names one or the cluster is too old, and stores no order that the database number implies, so
// that older members can read the record. Errors: unsupported, below cluster version 4.
[[nodiscard]] base::Status resolve_pipeline_order(model::KeyspaceRecord& record,
                                                  model::ClusterVersion version, bool is_new);

// The keyspace with its shards, as they are added to the directory; `founders` has as many lists as
// there are shards. Takes identifiers from `directory`.
struct NewKeyspace {
  model::KeyspaceRecord record;
  std::vector<model::ShardRecord> shards;
};
[[nodiscard]] NewKeyspace add_keyspace(
    model::Directory& directory, const KeyspaceDefinition& definition,
    const std::vector<std::vector<model::ReplicaNode>>& initial_members);

// The record of a shard that is to be split off from `parent`; takes an identifier.
[[nodiscard]] model::ShardRecord expect_split(model::Directory& directory,
                                              const model::ShardRecord& parent,
                                              std::string position);
// The split is done: both records say so.
void finish_split(model::ShardRecord& parent, model::ShardRecord& child);

// The field "history_ms". Errors: invalid_argument.
[[nodiscard]] base::Result<std::uint64_t> parse_history_setting(base::ByteView json,
                                                                std::uint64_t otherwise);

// Errors: invalid_argument, when keys that are written together would lie on both sides.
[[nodiscard]] base::Status check_split_point(model::Partition partition, base::ByteView position);

}  // namespace ostraka::cluster
