// Reports a slow command of a connection to SLOWLOG and LATENCY.
#pragma once

#include "base/time.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/connection/pipeline.h"
#include "gateway/resp/server/server_context.h"

namespace ostraka::gateway::resp {

struct SlowCommand {
  CommandId id;
  base::Duration took;
  const Slot* slot;  // null: the command is the current request
  Arguments current_request;
};

void note_slow_command(ServerContext& server, const ClientState& client,
                       const SlowCommand& command);

}  // namespace ostraka::gateway::resp
