// Which requests CLIENT PAUSE holds back.
#pragma once

#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

namespace ostraka::gateway::resp {

// Whether the request must wait for the end of the current pause.
[[nodiscard]] bool is_held_by_pause(const ServerContext& server, const ClientState& client,
                                    Arguments args);

}  // namespace ostraka::gateway::resp
