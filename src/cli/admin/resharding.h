// `keyspace alter N --partition …`: what the tool says before one of databases 0 to 15 moves, and
// while it does.
#pragma once

#include "cli/admin/admin_client.h"

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cli {

// How far it is, by a keyspace as the server describes it; empty: it does not move.
[[nodiscard]] std::string migration_text(const nlohmann::ordered_json& keyspace);
// Where it lies, in a line.
[[nodiscard]] std::string database_line(const nlohmann::ordered_json& keyspace);

// Gives the order, which has the field `partition`, and follows it to its end if it `waits`.
// Returns the exit code.
[[nodiscard]] int migrate_database(const AdminEndpoint& endpoint,
                                   const nlohmann::ordered_json& order, bool waits);

}  // namespace ostraka::cli
