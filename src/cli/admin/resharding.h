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

// One line for each keyspace in the field "hidden_keyspaces".
void print_hidden_keyspaces(const nlohmann::ordered_json& view);

// `keyspace` is the reply to the request `order`, which concerns a migration. With `waits`, polls
// until the migration ends. Returns the exit code.
[[nodiscard]] int follow_migration(const AdminEndpoint& endpoint,
                                   const nlohmann::ordered_json& order,
                                   nlohmann::ordered_json keyspace, bool waits);

}  // namespace ostraka::cli
