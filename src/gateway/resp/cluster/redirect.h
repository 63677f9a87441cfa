// MOVED redirects on Redis Cluster addresses.
#pragma once

#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <string>

namespace ostraka::gateway::resp {

// Returns the MOVED reply if another node leads the command's keys. An empty string means that this
// node serves the command, forwarding it if necessary. `asking`: the client sent ASKING.
[[nodiscard]] std::string moved_redirect(const ServerContext& server, const ClientState& client,
                                         const CommandSpec& spec, Arguments args, bool asking);

}  // namespace ostraka::gateway::resp
