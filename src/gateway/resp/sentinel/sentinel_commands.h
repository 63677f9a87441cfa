// SENTINEL: the part of Redis Sentinel's interface that clients use to find a server.
#pragma once

#include "gateway/resp/command/local.h"
#include "gateway/resp/sentinel/sentinel_view.h"

namespace ostraka::gateway::resp {

// With the addresses that suit this connection. Requires Options::sentinel.
[[nodiscard]] SentinelTopology topology_for_client(const LocalContext& context);

// Every subcommand except HELP.
void answer_sentinel(LocalContext& context, Arguments args, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
