// Maps SELECT's database numbers to keyspaces.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <expected>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// The database that an argument names, or the error reply.
using DatabaseChoice = std::expected<SelectedDatabase, std::string_view>;
[[nodiscard]] DatabaseChoice choose_database(const ServerContext& server, base::ByteView word);
// The database with this number, as an ordinary address counts them.
[[nodiscard]] DatabaseChoice find_database(const ServerContext& server, std::uint32_t number);

// The keyspace to which the database has migrated, or that of a Redis Cluster address. The
// selection of a dropped keyspace is returned unchanged.
[[nodiscard]] SelectedDatabase current_database(const ServerContext& server,
                                                const SelectedDatabase& chosen);

// The database may exist although this node cannot select it yet.
[[nodiscard]] bool is_transient(const DatabaseChoice& choice);

// The error reply if a command of the queued transaction would use the wrong database, because a
// SELECT in or before it fails for a transient reason; otherwise empty. If the transaction would
// have left another database selected, the current database is suspended.
[[nodiscard]] std::string_view check_selects_of_transaction(const ServerContext& server,
                                                            ClientState& client);

// The error reply if transactions, scripts, COPY, MOVE and SWAPDB cannot use the database;
// otherwise empty.
[[nodiscard]] std::string_view isolation_error(const SelectedDatabase& database);

// Applies SELECT and writes its reply.
void select(const DatabaseChoice& choice, ClientState& client, codec::RespWriter& reply);

// The error reply if the selected keyspace has been dropped; otherwise empty. This also applies if
// the number was reused, so that commands for the old keyspace never reach the new keyspace.
[[nodiscard]] std::string missing_database(const ServerContext& server,
                                           const SelectedDatabase& database);

}  // namespace ostraka::gateway::resp
