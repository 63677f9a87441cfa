// SCRIPT subcommands that the connected node answers locally.
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"

namespace ostraka::gateway::resp {

void answer_script_debug(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  if (equals_ignoring_case(args[2], "no")) {
    reply.simple("OK");
  } else {
    refuse_by_summary(context, args, reply);
  }
}

// SCRIPT KILL inside MULTI, where no other node can be contacted.
void answer_script_kill(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  if (context.server.info.kill_scripts()) {
    reply.simple("OK");
  } else {
    reply.error(text::kNoScriptRuns);
  }
}

}  // namespace ostraka::gateway::resp
