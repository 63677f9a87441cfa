// Transparent retry of commands while a database migrates to another keyspace (docs/design/0020).
//
// A command that the old keyspace rejects has had no effect. It is parked: its slot stays in the
// pipeline, and once no call is in flight the command is sent to the new keyspace.
//
// Invariant: a retry never breaks the order of the connection's commands. Finished reads that
// overtook a parked command are repeated after it.
//
// The client gets the migration error instead if a later command that cannot be repeated has
// overtaken the parked command, if the deadline passes, if the command cannot be relocated (such as
// a scan), or if it belongs to an interactive transaction.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/job_runner.h"
#include "port/executor.h"

#include <cstdint>
#include <memory>

namespace ostraka::gateway::resp {

class MigrationRetry {
 public:
  MigrationRetry(const ConnectionContext& context, CommandPipeline& pipeline, JobRunner& jobs);

  // Switches the client to the current keyspace of its database. False: commands in flight may
  // still have to be sent there first, so the next request must wait for them.
  [[nodiscard]] bool follow_database();
  // Whether the request must wait because a database that it may use is being switched.
  [[nodiscard]] bool waits_for_switch(Arguments args) const;
  void on_databases_changed();

  // The call of the slot has failed. True: it will be retried. False: the error is its reply.
  [[nodiscard]] bool park(Slot& slot, const base::Error& error);
  // The call of the running job has failed: the job is restarted later, or abandoned now.
  void park_job(base::ByteView command, const base::Error& error);

 private:
  [[nodiscard]] bool park(Slot& slot, base::ByteView command, base::Instant deadline);
  void resubmit_parked();

  ServerContext& server_;
  ClientState& client_;
  const ClientSocket& socket_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  JobRunner& jobs_;
  std::uint64_t migrations_seen_ = 0;  // DatabaseMigrations::count() when the last command began
  std::uint32_t parked_ = 0;           // number of parked slots
  std::unique_ptr<port::Timer> parked_timer_;
};

}  // namespace ostraka::gateway::resp
