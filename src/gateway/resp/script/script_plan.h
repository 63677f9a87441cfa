// EVAL and its kin, from the words of a client to a step of a script request.
#pragma once

#include "gateway/resp/command/plan.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/script/script_request.h"
#include "gateway/resp/server/server_context.h"

#include <string>

namespace ostraka::gateway::resp {

// What the scripts of a user may do, for ScriptRequest::rights.
[[nodiscard]] std::string script_permissions(const auth::User* user);
[[nodiscard]] bool is_evalsha(CommandId id);

// The digest as it is stored: in lower case.
[[nodiscard]] std::string digest_from(base::ByteView word);

// For the router, as key2 of run_script. Empty where one shard has to have all keys.
[[nodiscard]] std::string keys_named_in(const ServerContext& server, const ScriptRequest& request);

// A step whose views point into the words, `digest` and the known texts of the server.
struct PlannedScript {
  ScriptStep step;
  std::string error;  // empty: the step is whole
};
// The text of an EVALSHA has to be known. `digest` outlives the step.
[[nodiscard]] PlannedScript plan_script(const ServerContext& server, CommandId id, Arguments args,
                                        std::string& digest);

}  // namespace ostraka::gateway::resp
