// SENTINEL: the part of Redis Sentinel's interface that clients use to find a server.
#pragma once

#include "gateway/resp/command/local.h"

namespace ostraka::gateway::resp {

// Every subcommand except HELP.
void answer_sentinel(LocalContext& context, Arguments args, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
