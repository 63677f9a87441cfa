// NX and XX of MSETEX and HSETEX: the command writes only if none, or all, of its keys exist.
//
// The job reads the keys and then runs the command's encoder without the condition, so it must run
// on the shard's leader. The encoders reject NX and XX, so no path can ignore a condition.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/command_table.h"

namespace ostraka::gateway::resp {

[[nodiscard]] bool has_key_condition(Arguments args, bool in_transaction);
JobTask<> run_key_condition(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
