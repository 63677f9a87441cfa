// The commands on key ranges. They also serve etcd keyspaces.
#pragma once

#include "gateway/resp/command/job.h"

namespace ostraka::gateway::resp {

JobTask<> run_range(JobContext* job, Arguments args);
JobTask<> run_delrange(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
