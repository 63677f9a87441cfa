// Parses the replication fields of a keyspace's JSON definition: which fields each replication kind
// accepts, their defaults, and which can change later.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

#include <string_view>

namespace ostraka::cluster {

// "replication", "mode", "sync", "alone_after_ms", "read_quorum", "write_quorum", "conflict".
[[nodiscard]] bool is_replication_field(std::string_view field);

// Sets `replication` and `replicas` of a new keyspace. Errors: invalid_argument, also for a field
// that does not apply to the chosen kind.
[[nodiscard]] base::Status choose_replication(const nlohmann::ordered_json& json,
                                              model::KeyspaceRecord& record);

// The same for an existing keyspace; omitted fields keep their values. Errors: invalid_argument.
[[nodiscard]] base::Status alter_replication(const nlohmann::ordered_json& json,
                                             model::KeyspaceRecord& record);

// Checks that the cluster version supports this kind of replication. Errors: unsupported.
[[nodiscard]] base::Status check_served(const model::Replication& replication,
                                        model::ClusterVersion version);

// The consensus engine that the keyspace has chosen; empty if it uses the cluster's.
[[nodiscard]] std::string_view engine_name_of(const model::KeyspaceRecord& record);

}  // namespace ostraka::cluster
