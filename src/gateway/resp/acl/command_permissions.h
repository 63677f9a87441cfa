// What a user may not do of a command.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/permissions.h"
#include "gateway/auth/users.h"
#include "gateway/resp/command_table.h"

#include <string>

namespace ostraka::gateway::resp {

// The arity of the command matches.
[[nodiscard]] auth::MissingRight missing_right(const auth::User& user, const CommandSpec& spec,
                                               Arguments words);

// In Redis' words: to a client, to a script, and to ACL DRYRUN.
[[nodiscard]] std::string refusal_to_client(const auth::MissingRight& missing);
[[nodiscard]] std::string refusal_to_script(const auth::MissingRight& missing);
[[nodiscard]] std::string refusal_when_tried(const auth::MissingRight& missing);

}  // namespace ostraka::gateway::resp
