#include "gateway/resp/sentinel/sentinel_commands.h"

namespace ostraka::gateway::resp {

void answer_sentinel(LocalContext& /*context*/, Arguments /*args*/, codec::RespWriter& reply) {
  reply.error("ERR this address does not serve Sentinel clients");
}

}  // namespace ostraka::gateway::resp
