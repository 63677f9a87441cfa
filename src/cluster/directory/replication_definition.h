// Parses the replication fields of a keyspace's JSON definition, whose defaults and ranges depend
// on each other.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/directory.h"

#include <nlohmann/json.hpp>

namespace ostraka::cluster {

// Sets `replication` and `replicas` of a new keyspace. Errors: invalid_argument, also for a field
// that does not apply to the chosen kind.
[[nodiscard]] base::Status choose_replication(const nlohmann::ordered_json& json,
                                              model::KeyspaceRecord& record);

// The same once the kind is chosen; omitted fields keep their values. Errors: invalid_argument.
[[nodiscard]] base::Status read_replication_fields(const nlohmann::ordered_json& json,
                                                   model::KeyspaceRecord& record);

// Errors: invalid_argument, if the keyspace needs a feature that its consensus engine lacks.
[[nodiscard]] base::Status check_engine(const model::KeyspaceRecord& record,
                                        std::string_view default_engine);

}  // namespace ostraka::cluster
