// WATCH across a database migration.
#pragma once

#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

namespace ostraka::gateway::resp {

// A version from the old keyspace cannot be compared with a version from the new keyspace. If a
// watched key has moved, discards the queued transaction and the watches, and returns true.
[[nodiscard]] bool abort_if_watched_key_moved(const ServerContext& server, ClientState& client);

}  // namespace ostraka::gateway::resp
