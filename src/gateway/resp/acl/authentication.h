// Who a client is, and what it is told when it may not do something.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// As a connection begins, and after RESET.
void become_default_user(const ServerContext& server, ClientState& client);
// Whether the default user has a password, or may not log in.
[[nodiscard]] bool default_user_logs_in(const ServerContext& server);
// AUTH and HELLO (`command`). False: there is no such user, it is off, or that is not its password.
[[nodiscard]] bool log_in(ServerContext& server, ClientState& client, base::ByteView user,
                          base::ByteView password, std::string_view command);
[[nodiscard]] std::string_view user_name_of(const ClientState& client);

// The error for a command that the client's user may not run, which is noted; empty: it may.
[[nodiscard]] std::string permission_error(ServerContext& server, const ClientState& client,
                                           const CommandSpec& spec, Arguments args);
// False: its user has been removed, or may no longer listen to a channel that it listens to.
[[nodiscard]] bool may_stay_connected(const ServerContext& server, ClientState& client);

}  // namespace ostraka::gateway::resp
