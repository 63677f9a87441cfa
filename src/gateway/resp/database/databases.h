// What SELECT's numbers stand for.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <expected>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// The database that a word names, or the error reply.
using DatabaseChoice = std::expected<SelectedDatabase, std::string_view>;
[[nodiscard]] DatabaseChoice choose_database(const ServerContext& server, base::ByteView word);

// Databases 0 to 15, and that of an address that speaks Redis Cluster, as they are now; else what
// was chosen.
[[nodiscard]] SelectedDatabase current_database(const ServerContext& server,
                                                const SelectedDatabase& chosen);

// For a client that is told of keys which it has not read: those of databases 0 to 15 are among
// them, wherever they lie.
void listen_to_sharded_databases(ServerContext& server);

// The database may exist although this node cannot select it yet.
[[nodiscard]] bool is_transient(const DatabaseChoice& choice);

// The error reply when a command of the queued transaction would use another database than the
// client meant, because a SELECT in or before it fails for a transient reason. Empty: none would.
// If the transaction would have left another database selected, the present one is suspended.
[[nodiscard]] std::string_view check_selects_of_transaction(const ServerContext& server,
                                                            ClientState& client);

// SELECT's reply and effect.
void select(const DatabaseChoice& choice, ClientState& client, codec::RespWriter& reply);

// The error reply when the keyspace was dropped after it had been chosen, also when its number
// stands for another one by now: what was meant for one must not go to the other. Empty: it is
// there.
[[nodiscard]] std::string missing_database(const ServerContext& server,
                                           const SelectedDatabase& database);

}  // namespace ostraka::gateway::resp
