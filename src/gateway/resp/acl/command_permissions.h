// What a user may not do of a command.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/permissions.h"
#include "gateway/auth/users.h"
#include "gateway/resp/command_table.h"

#include <string>

namespace ostraka::gateway::resp {

// The arity of the command matches.
[[nodiscard]] auth::MissingPermission missing_permission(const auth::User& user,
                                                         const CommandSpec& spec, Arguments args);

// In Redis' words: to a client, to a script, and to ACL DRYRUN.
[[nodiscard]] std::string client_permission_error(const auth::MissingPermission& missing);
[[nodiscard]] std::string script_permission_error(const auth::MissingPermission& missing);
[[nodiscard]] std::string dry_run_permission_error(const auth::MissingPermission& missing);

}  // namespace ostraka::gateway::resp
