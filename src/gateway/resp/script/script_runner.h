// Runs scripts of clients: where their shard is led, or where the client is when their keys lie in
// several shards. One for each node; what it is given outlives it.
//
// Threads: the reactor of the shards.
#pragma once

#include "gateway/resp/options.h"
#include "gateway/resp/server_info.h"
#include "port/executor.h"
#include "port/interpreter.h"
#include "port/script.h"
#include "router/router.h"

#include <functional>
#include <memory>

namespace ostraka::gateway::resp {

class ScriptRunner final : public port::ScriptRunner {
 public:
  struct Parts {
    port::Executor& executor;
    // For what SELECT's numbers stand for. Asked when a script runs: shards are there earlier.
    std::function<router::Router&()> router;
    ServerInfo& info;
    port::Interpreter& interpreter;
  };
  ScriptRunner(const Parts& parts, Options options);
  ~ScriptRunner() override;

  std::unique_ptr<port::ScriptRun> begin(model::KeyspaceId keyspace, base::ByteView script,
                                         port::ScriptState& state) override;
  [[nodiscard]] bool names_other_keyspaces(base::ByteView script) const override;

 private:
  class Run;
  class Shared;
  std::unique_ptr<Shared> shared_;
};

}  // namespace ostraka::gateway::resp
