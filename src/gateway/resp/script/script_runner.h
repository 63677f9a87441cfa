// Runs client scripts: on the shard's leader, or on the client's node if their keys span shards
// (docs/design/0013). One instance for each node; its dependencies must outlive it.
//
// Threads: the reactor of the shards.
#pragma once

#include "gateway/resp/options.h"
#include "gateway/resp/server_info.h"
#include "port/executor.h"
#include "port/interpreter.h"
#include "port/script.h"
#include "routing/router/router.h"

#include <functional>
#include <memory>

namespace ostraka::gateway::resp {

class ScriptRunner final : public port::ScriptRunner {
 public:
  struct Parts {
    port::Executor& executor;
    // Resolves SELECT's database numbers. A function, because the router is created after the
    // shards.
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
