// `keyspace alter N --partition ...`: starts the online resharding of one of databases 0 to 15, and
// shows its progress.
#pragma once

#include "cli/admin/admin_client.h"

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cli {

// The progress, from the server's description of the keyspace. Empty if no resharding is running.
[[nodiscard]] std::string migration_text(const nlohmann::ordered_json& keyspace);
// One line that says where the database is stored.
[[nodiscard]] std::string database_line(const nlohmann::ordered_json& keyspace);

// Sends the request `order`, which has the field `partition`. With `waits`, polls until the
// resharding ends. Returns the exit code.
[[nodiscard]] int migrate_database(const AdminEndpoint& endpoint,
                                   const nlohmann::ordered_json& order, bool waits);

}  // namespace ostraka::cli
