#include "gateway/resp/consistency/conflict_commands.h"

#include "gateway/resp/server/server_context.h"
#include "model/cluster_version.h"

namespace ostraka::gateway::resp {

bool encode_conflicts(const EncodeContext& context, Arguments args, Plan& plan) {
  // A member of an earlier release would stop at the unknown operation.
  if (context.server.info.cluster_version() < model::kClusterVersionMultiLeader) {
    return plan.fail("ERR this command is only for multi-leader keyspaces");
  }
  plan.add({.code = context.command == CommandId::ostraka_resolve ? codec::OpCode::resolve_conflicts
                                                                  : codec::OpCode::conflicts_of,
            .keyspace = context.keyspace,
            .key = args[1]});
  plan.render_as(Render::stream);  // it renders nested arrays
  return true;
}

}  // namespace ostraka::gateway::resp
