// Checks a command and its keys and channels against a user's permissions.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/permissions.h"
#include "gateway/auth/users.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/server/server_context.h"

#include <string>

namespace ostraka::gateway::resp {

// Requires that the command's arity matches.
[[nodiscard]] auth::MissingPermission missing_permission(const auth::User& user,
                                                         const CommandSpec& spec, Arguments args);
// Also checks the databases that the command uses. `selected` is null if the selected database is
// checked elsewhere.
[[nodiscard]] auth::MissingPermission missing_permission(const ServerContext& server,
                                                         const auth::User& user,
                                                         const SelectedDatabase* selected,
                                                         const CommandSpec& spec, Arguments args);

// Redis' error texts for a client, for a script and for ACL DRYRUN.
[[nodiscard]] std::string client_permission_error(const auth::MissingPermission& missing);
[[nodiscard]] std::string script_permission_error(const auth::MissingPermission& missing);
[[nodiscard]] std::string dry_run_permission_error(const auth::MissingPermission& missing);

}  // namespace ostraka::gateway::resp
