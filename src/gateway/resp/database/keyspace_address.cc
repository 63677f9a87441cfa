#include "gateway/resp/database/keyspace_address.h"

#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/databases.h"

#include <limits>

namespace ostraka::gateway::resp {

void select_address_keyspace(const ServerContext& server, ClientState& client) {
  if (server.options.keyspace.has_value()) {
    const SelectedDatabase none{
        .number = std::numeric_limits<std::uint32_t>::max(), .keyspace = {}, .is_suspended = true};
    client.database = choose_database(server, "0").value_or(none);
  }
}

void follow_address_keyspace(const ServerContext& server, ClientState& client) {
  // A transaction must not begin in one keyspace and end in its successor.
  if (client.transaction.active || client.open != nullptr || !client.watched.empty()) {
    return;
  }
  // Databases 0 to 15 are never dropped, and MigrationRetry follows them when they move.
  if (client.database.is_suspended || (client.database.number >= kDatabases &&
                                       !missing_database(server, client.database).empty())) {
    select_address_keyspace(server, client);
  }
}

std::string_view suspension_error(const ServerContext& server) {
  if (!server.options.keyspace.has_value()) {
    return text::kNoDatabase;
  }
  const DatabaseChoice choice = choose_database(server, "0");
  return choice ? "TRYAGAIN the keyspace of this address was unavailable when the transaction began"
                : choice.error();
}

}  // namespace ostraka::gateway::resp
