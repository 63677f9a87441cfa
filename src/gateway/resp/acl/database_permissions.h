// Checks commands against a user's rules db= and keyspace=.
#pragma once

#include "gateway/auth/users.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

namespace ostraka::gateway::resp {

[[nodiscard]] bool may_use_database(const ServerContext& server, const auth::User& user,
                                    const SelectedDatabase& database);

// Whether the user may use the databases that the command reaches other than the selected one:
// those in its arguments, or all of them. Requires a matching arity.
[[nodiscard]] bool may_reach_other_databases(const ServerContext& server, const auth::User& user,
                                             const CommandSpec& spec, Arguments args);

// Whether the command reads or writes the selected database.
[[nodiscard]] bool uses_selected_database(const CommandSpec& spec, Arguments args);

}  // namespace ostraka::gateway::resp
