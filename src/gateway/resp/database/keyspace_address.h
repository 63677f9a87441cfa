// A keyspace address (--redis-keyspace) behaves like a Redis server whose only database, number 0,
// is one keyspace. Its connections hold that keyspace's real database number, as after a SELECT;
// only arguments and replies say 0.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <cstdint>
#include <string_view>

namespace ostraka::gateway::resp {

// For a new or reset connection: selects the keyspace of the address, or suspends the connection's
// database if that fails. Does nothing on other addresses.
void select_address_keyspace(const ServerContext& server, ClientState& client);

// Called before each command on a keyspace address. Its clients never send SELECT, so this selects
// the keyspace for them when it has been created, or dropped and created again.
void follow_address_keyspace(const ServerContext& server, ClientState& client);

// The error reply for a command that needs a database while the connection's database is suspended.
[[nodiscard]] std::string_view suspension_error(const ServerContext& server);

// The number by which the client knows its selected database.
[[nodiscard]] inline std::uint32_t shown_database(const ServerContext& server,
                                                  const ClientState& client) {
  return server.options.keyspace.has_value() ? 0 : client.database.number;
}

}  // namespace ostraka::gateway::resp
