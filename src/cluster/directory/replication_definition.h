// How an operator chooses the replication of a keyspace, in JSON: which field belongs to which
// kind, what they are when they are left out, and what may change later.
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
// that the chosen kind has no use for.
[[nodiscard]] base::Status choose_replication(const nlohmann::ordered_json& json,
                                              model::KeyspaceRecord& record);

// The same of one that is there: what is not named stays. Errors: invalid_argument.
[[nodiscard]] base::Status alter_replication(const nlohmann::ordered_json& json,
                                             model::KeyspaceRecord& record);

// Whether a cluster at that version keeps such a keyspace. Errors: unsupported.
[[nodiscard]] base::Status check_served(const model::Replication& replication,
                                        model::ClusterVersion version);

}  // namespace ostraka::cluster
