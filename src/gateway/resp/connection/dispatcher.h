// Takes a parsed request to the code that runs it: looks up the command, checks arity,
// authentication, permissions and keys, and then queues the command or calls its handler.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/blocking_state.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/job_runner.h"
#include "gateway/resp/connection/key_tracker.h"
#include "gateway/resp/connection/multi_exec.h"
#include "gateway/resp/command/handlers.h"

#include <string>

namespace ostraka::gateway::resp {

class Dispatcher {
 public:
  Dispatcher(const ConnectionContext& context, CommandPipeline& pipeline, JobRunner& jobs,
             BlockingState& blocking, KeyTracker& tracker);

  // `words` are the arguments of the current request; not empty.
  void dispatch(Arguments words);
  // Whether a command was rejected because the node is shutting down or was removed.
  [[nodiscard]] bool has_refused() const { return refused_; }

 private:
  [[nodiscard]] const CommandSpec* look_up(Arguments words);
  [[nodiscard]] bool is_taken_by_open(const CommandSpec& spec);
  [[nodiscard]] bool accepts(const CommandSpec& spec, Arguments words);
  [[nodiscard]] std::string refusal_of_shards(const CommandSpec& spec, Arguments words,
                                              bool asking);
  [[nodiscard]] bool feed_monitors(const CommandSpec& spec, Arguments words);
  void execute(const CommandSpec& spec, Arguments words);
  void execute_tracked(const CommandSpec& spec, Arguments words);
  void execute_local(const CommandSpec& spec, LocalFunction function, Arguments words);
  void execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments words);

  ServerContext& server_;
  ClientState& client_;
  const ClientSocket& socket_;
  CurrentRequest& request_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  JobRunner& jobs_;
  BlockingState& blocking_;
  KeyTracker& tracker_;
  MultiExec multi_;
  bool refused_ = false;
};

}  // namespace ostraka::gateway::resp
