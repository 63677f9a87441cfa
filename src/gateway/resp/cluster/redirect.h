// Addresses that speak Redis Cluster: which commands are for another node.
#pragma once

#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <string>

namespace ostraka::gateway::resp {

// The MOVED reply for a command whose keys another node leads; empty: it is answered here, if need
// be by forwarding it. `asking`: the client was sent here, or insists.
[[nodiscard]] std::string moved_redirect(const ServerContext& server, const ClientState& client,
                                         const CommandSpec& spec, Arguments args, bool asking);

}  // namespace ostraka::gateway::resp
