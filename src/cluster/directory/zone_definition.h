// The fields of a keyspace definition that place replicas by zone: "zone_replicas" and
// "read_replicas", each an object such as {"a":2,"b":1}. Pure functions.
#pragma once

#include "base/result.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

namespace ostraka::cluster {

// Reads both fields; an omitted field keeps its value, and {} clears it. Adds the sum of
// "zone_replicas" to `json` as "replicas", so it precedes the fields of the replication kind.
// Errors: invalid_argument.
[[nodiscard]] base::Status read_zone_fields(nlohmann::ordered_json& json,
                                            model::KeyspaceRecord& record);
// Checks them against the finished record. Errors: invalid_argument.
[[nodiscard]] base::Status check_zones(const model::KeyspaceRecord& record);
// Requires that all other settings are read.
[[nodiscard]] base::Status check_log_replicas(const model::KeyspaceRecord& record);

}  // namespace ostraka::cluster
