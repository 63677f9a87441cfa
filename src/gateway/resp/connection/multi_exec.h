// MULTI, EXEC and DISCARD. A transaction is one command of the router, and so one log entry. The
// queue is in ClientState, because the jobs that run EXEC and CLIENT LIST read it.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/job_runner.h"

#include <vector>

namespace ostraka::gateway::resp {

class MultiExec {
 public:
  MultiExec(const ConnectionContext& context, CommandPipeline& pipeline, JobRunner& jobs)
      : server_(context.server), client_(context.client), pipeline_(pipeline), jobs_(jobs) {}

  void multi(const CommandSpec& spec);
  void queue(const CommandSpec& spec, Arguments args);
  void exec(const CommandSpec& spec);
  void discard(const CommandSpec& spec);

 private:
  void submit_transaction(const CommandSpec& spec, const std::vector<QueuedCommand>& queue);

  ServerContext& server_;
  ClientState& client_;
  CommandPipeline& pipeline_;
  JobRunner& jobs_;
};

}  // namespace ostraka::gateway::resp
