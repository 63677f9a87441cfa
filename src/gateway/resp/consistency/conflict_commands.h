// OSTRAKA.CONFLICTS and OSTRAKA.RESOLVE, for multi-leader keyspaces. Threads: pure functions.
#pragma once

#include "gateway/resp/command/plan.h"

namespace ostraka::gateway::resp {

bool encode_conflicts(const EncodeContext& context, Arguments args, Plan& plan);

}  // namespace ostraka::gateway::resp
