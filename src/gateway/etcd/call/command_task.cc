#include "gateway/etcd/call/command_task.h"

#include "port/task/wait.h"

namespace ostraka::gateway::etcd_api {

port::Task<CommandOutcome> execute_command(KeyspaceClient* client, etcd::CommandKind kind,
                                           etcd::Caller caller, std::string request,
                                           ReadMode mode) {
  const port::Completion<CommandOutcome> completed;
  const auto on_outcome = [done = completed.callback()](const Outcome& outcome) {
    done(CommandOutcome{
        .status = outcome.status, .error = outcome.error, .body = std::string(outcome.body)});
  };
  const Pending sent = client->send({.kind = kind, .caller = std::move(caller), .request = request},
                                    on_outcome, mode);
  co_return co_await completed;
}

}  // namespace ostraka::gateway::etcd_api
