// The MONITOR command.
#include "gateway/resp/command/local.h"

namespace ostraka::gateway::resp {

void answer_monitor(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  if (!context.client.is_monitor) {  // a repeated MONITOR gets no reply, as in Redis
    context.server.monitors.add(context.client);
    reply.simple("OK");
  }
}

}  // namespace ostraka::gateway::resp
