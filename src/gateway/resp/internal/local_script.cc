#include "gateway/resp/internal/local.h"

namespace ostraka::gateway::resp {

void answer_script_debug(LocalContext& context, Arguments words, codec::RespWriter& reply) {
  if (equals_ignoring_case(words[2], "no")) {
    reply.simple("OK");
  } else {
    refuse_by_summary(context, words, reply);
  }
}

// Also FUNCTION KILL. What the script did is gone with it: nothing of it was in the log.
void answer_script_kill(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  if (context.server.info.kill_scripts()) {
    reply.simple("OK");
  } else {
    reply.error("NOTBUSY No scripts in execution right now.");
  }
}

}  // namespace ostraka::gateway::resp
