// Translates EVAL and related commands into steps of a script request.
#pragma once

#include "gateway/resp/command/plan.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/script/script_request.h"
#include "gateway/resp/server/server_context.h"

#include <string>

namespace ostraka::gateway::resp {

// The user's permissions as text, for ScriptRequest::permissions.
[[nodiscard]] std::string script_permissions(const ServerContext& server, const auth::User* user);
[[nodiscard]] bool is_evalsha(CommandId id);

// The digest as it is stored: in lower case.
[[nodiscard]] std::string digest_from(base::ByteView word);

// The declared keys for the router, as key2 of run_script. Empty if no sharded database is involved
// or cross-shard scripts are unavailable.
[[nodiscard]] std::string keys_named_in(const ServerContext& server, const ScriptRequest& request);

// A step whose views point into the arguments, `digest` and the server's script cache.
struct PlannedScript {
  ScriptStep step;
  std::string error;  // empty on success
};
// For EVALSHA the script must be in the cache. `digest` must outlive the step.
[[nodiscard]] PlannedScript plan_script(const ServerContext& server, CommandId id, Arguments args,
                                        std::string& digest);

}  // namespace ostraka::gateway::resp
