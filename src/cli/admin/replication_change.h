// Follows a change of a keyspace's mode, synchronous backups or quorums until it is in force.
#pragma once

#include "cli/admin/admin_client.h"

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cli {

// The progress and the settings that are still in force; empty if there is no such change.
[[nodiscard]] std::string replication_change_text(const nlohmann::ordered_json& keyspace);

// `altered` is the reply of keyspace/alter, and is updated. Returns the exit code, which is 0 only
// if the settings are in force.
[[nodiscard]] int await_replication(const AdminEndpoint& endpoint, nlohmann::ordered_json& altered);

}  // namespace ostraka::cli
