// The commands that a leaderless keyspace supports, and OSTRAKA.CONSISTENCY.
//
// Threads: pure functions of the connection's and the server's state.
#pragma once

#include "codec/resp/resp_writer.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kNoLeaderlessTransaction =
    "ERR a leaderless keyspace takes no part in transactions, scripts, COPY, MOVE or SWAPDB: "
    "nothing orders its writes";

// For a client that has selected a leaderless keyspace: the error reply, or an empty string if the
// command may run.
[[nodiscard]] std::string leaderless_error(const ServerContext& server, const ClientState& client,
                                           const CommandSpec& spec, Arguments args);

void answer_consistency(LocalContext& context, Arguments args, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
