// What operators of Redis ask about its files, replicas and modules. Most of it is refused.
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"

#include <fmt/format.h>

namespace ostraka::gateway::resp {

using codec::RespWriter;

// The reason is the summary in the table, so clients, HELP and the manual are told the same.
void refuse_by_summary(LocalContext& context, Arguments args, RespWriter& reply) {
  const CommandSpec& spec = *resolve_command(args);
  if (spec.group == "cluster" && context.server.options.cluster == nullptr) {
    reply.error(text::kNoCluster);
    return;
  }
  reply.error(
      fmt::format("ERR '{}' is refused{}", spec.name, spec.summary.substr(spec.summary.find(':'))));
}

void answer_replicaof(LocalContext& context, Arguments args, RespWriter& reply) {
  if (equals_ignoring_case(args[1], "no") && equals_ignoring_case(args[2], "one")) {
    reply.simple("OK");
  } else {
    refuse_by_summary(context, args, reply);
  }
}

// Whatever was acknowledged is on disk.
void answer_lastsave(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.integer(context.server.router.log_time_now().as_milliseconds() / 1000);
}

void answer_module_list(LocalContext& /*context*/, Arguments /*words*/, RespWriter& reply) {
  reply.array(0);
}

// Clients look for the second line.
void answer_lolwut(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.verbatim(fmt::format("Ostraka {}, which answers as\nRedis ver. {}\n",
                             context.server.info.facts().version, kRedisVersion));
}

}  // namespace ostraka::gateway::resp
