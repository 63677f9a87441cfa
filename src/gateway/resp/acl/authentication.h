// Authentication of a connection, and the error replies for denied commands.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/user_store.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Called for a new connection and after RESET.
void become_default_user(const ServerContext& server, ClientState& client);
// Whether the default user has a password or is disabled.
[[nodiscard]] bool default_user_logs_in(const ServerContext& server);
// For AUTH and HELLO (`command`). Returns false if the user is unknown or disabled, or the password
// is wrong.
[[nodiscard]] bool log_in(ServerContext& server, ClientState& client, base::ByteView user,
                          base::ByteView password, std::string_view command);
[[nodiscard]] std::string_view user_name_of(const ClientState& client);

// If the client's user may not run the command, logs the denial and returns the error reply.
// Otherwise returns an empty string.
[[nodiscard]] std::string permission_error(ServerContext& server, const ClientState& client,
                                           const CommandSpec& spec, Arguments args);
// Like permission_error(), for the queued commands of a transaction.
[[nodiscard]] std::string queued_permission_error(ServerContext& server, const ClientState& client);
// Like permission_error(), for a key that the command uses although it is not an argument.
[[nodiscard]] std::string key_permission_error(ServerContext& server, const ClientState& client,
                                               base::ByteView key, bool reads, bool writes);
[[nodiscard]] bool may_read_all_keys(const ClientState& client);
// Like permission_error(), for a command that uses a database without selecting it.
[[nodiscard]] std::string select_permission_error(ServerContext& server, const ClientState& client,
                                                  std::uint32_t database);
// Like permission_error(), for a command on `key` that reveals all keys.
[[nodiscard]] std::string all_keys_permission_error(ServerContext& server,
                                                    const ClientState& client, base::ByteView key);
// Like permission_error(), for a command on `key` that reveals all keys of a database.
[[nodiscard]] std::string database_permission_error(ServerContext& server,
                                                    const ClientState& client,
                                                    std::uint32_t database, base::ByteView key);
// Whether the node has just started and may not know the cluster's current users.
[[nodiscard]] inline bool is_loading_users(const ServerContext& server) {
  return server.options.user_store != nullptr && server.options.user_store->is_loading();
}
// Whether the command must not run meanwhile. The others let an operator examine the node.
[[nodiscard]] bool needs_current_users(const CommandSpec& spec, Arguments args);
inline constexpr std::string_view kUsersAreLoading =
    "TRYAGAIN this node has just started and has not loaded the cluster's users yet: nothing was "
    "done, ask another node";

// False if the client's user was removed, or has lost the permission for a subscription, MONITOR,
// a tracking broadcast or a dump. Once false it stays false, because output has been withheld.
[[nodiscard]] bool may_stay_connected(const ServerContext& server, ClientState& client);

}  // namespace ostraka::gateway::resp
