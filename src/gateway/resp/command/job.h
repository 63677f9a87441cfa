// Jobs are commands that need several router calls in sequence: WATCH, SCAN, KEYS, DBSIZE,
// INCRBYFLOAT, and EXEC of a transaction that must read first or that changes the connection
// (SELECT).
//
// A job is a task that either writes its reply or returns an error reply. It runs on a connection,
// which parses no later request meanwhile, or in a script. It waits only through its JobContext.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/server/server_context.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/wait.h"

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// The error is the text of an error reply.
template <typename T = void>
using JobResult = std::expected<T, std::string>;
template <typename T = void>
using JobTask = port::Task<JobResult<T>>;

[[nodiscard]] inline std::unexpected<std::string> reject(std::string_view error) {
  return std::unexpected(std::string(error));
}
// For the checks that return an error reply or an empty string.
[[nodiscard]] inline JobResult<> reject_if(std::string_view error) {
  return error.empty() ? JobResult<>() : reject(error);
}

struct JobContext;
// The context and the arguments outlive the task.
using JobFunction = JobTask<> (*)(JobContext* job, Arguments args);

// Where a job runs. Each function is described in JobContext.
class JobHost {
 public:
  JobHost() = default;
  JobHost(const JobHost&) = delete;
  JobHost& operator=(const JobHost&) = delete;
  virtual ~JobHost() = default;

  virtual port::Completion<base::ByteView> submit() = 0;
  virtual port::Completion<std::string*> next_chunk() = 0;
  // Completes like a call without results.
  virtual port::Completion<base::ByteView> next_turn() = 0;
};

struct JobContext {
  // Submits the operations in `call`. The results are valid until the job waits again. If the call
  // fails, the job is cancelled here: the host replies with the error, or starts the job again if
  // its database has moved. So only a job's last call may write to a database.
  port::Completion<base::ByteView> submit() { return host.submit(); }
  // For a streamed reply, which is the last reply on its connection. Waits until the client can
  // accept more. Returns the connection's output, which is sent when the job waits again or ends.
  port::Completion<std::string*> next_chunk() { return host.next_chunk(); }
  // Awaits a task or a completion outside the router, which must have its own time limit. The job
  // continues in a later turn, if the connection is still open.
  template <template <typename> typename Event, typename T>
  port::Task<T> wait_for(Event<T> event) {
    T result = co_await event;
    co_await host.next_turn();
    co_return result;
  }

  JobHost& host;
  CommandId id;
  ServerContext& server;
  ClientState& client;
  codec::CommandBuilder& call;  // empty at first, and after submit()
  codec::RespWriter reply;

  // The job sets the rest.
  bool needs_latest = false;              // its reads are linearizable even after READONLY
  bool bypasses_interactive_txn = false;  // for calls that touch no client data
  bool has_messages = false;              // to publish once its write is applied
  std::size_t held_bytes = 0;             // buffered for the reply
  // Runs before a connection cancels the job because a call has failed.
  port::Closure on_failure = {};
  // For a job that cannot start again from its arguments alone. Runs after `on_failure`, restores
  // what the job has taken from the client, and returns the job to start.
  std::move_only_function<JobFunction()> on_restart = {};
};

JobTask<> run_watch(JobContext* job, Arguments args);
JobTask<> run_scan(JobContext* job, Arguments args);
JobTask<> run_keys(JobContext* job, Arguments args);
JobTask<> run_dbsize(JobContext* job, Arguments args);
JobTask<> run_getkeysinslot(JobContext* job, Arguments args);
JobTask<> run_countkeysinslot(JobContext* job, Arguments args);
JobTask<> run_incrbyfloat(JobContext* job, Arguments args);  // and HINCRBYFLOAT
JobTask<> run_geo_search(JobContext* job, Arguments args);
JobTask<> run_sort(JobContext* job, Arguments args);
JobTask<> run_sync(JobContext* job, Arguments args);
JobTask<> run_backup(JobContext* job, Arguments args);
JobTask<> run_standby(JobContext* job, Arguments args);
JobTask<> run_site(JobContext* job, Arguments args);
// Runs the client's queued transaction optimistically: reads, computes, writes with read-set
// checks, and retries on a conflict.
JobTask<> run_computed_exec(JobContext* job, Arguments args);
// Runs a queued transaction that contains scripts on the shard's leader.
JobTask<> run_scripted_exec(JobContext* job, Arguments args);
JobTask<> run_evalsha(JobContext* job,
                      Arguments args);  // for a script that is not in this node's cache
JobTask<> run_script_load(JobContext* job, Arguments args);
JobTask<> run_script_exists(JobContext* job, Arguments args);
JobTask<> run_script_kill(JobContext* job, Arguments args);
JobTask<> run_script_flush(JobContext* job, Arguments args);
JobTask<> run_function_delete(JobContext* job, Arguments args);
JobTask<> run_function_dump(JobContext* job, Arguments args);
JobTask<> run_function_flush(JobContext* job, Arguments args);
JobTask<> run_function_list(JobContext* job, Arguments args);
JobTask<> run_function_load(JobContext* job, Arguments args);
JobTask<> run_function_restore(JobContext* job, Arguments args);
JobTask<> run_function_stats(JobContext* job, Arguments args);

// Stores a script as SCRIPT LOAD does, and returns its digest.
JobTask<std::string> load_script(JobContext* job, base::ByteView source);

// Replies to a command that stores a computed result: the count, or the failure of an operation.
void answer_stored(base::ByteView results, std::size_t stored, codec::RespWriter& reply);

// The codec::Reason that names the write of an increment in keyspace notifications.
[[nodiscard]] std::int64_t increment_event_reason(const ServerContext& server);

// Operations on a hash field: read its value or nil; check that it still has that value or is still
// absent; write a new value.
void add_field_read(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                    codec::CommandBuilder& call);
void add_field_check(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     std::optional<base::ByteView> value, codec::CommandBuilder& call);
void add_field_write(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     base::ByteView value, codec::CommandBuilder& call);

}  // namespace ostraka::gateway::resp
