// Jobs are commands that need several router calls in sequence: WATCH, SCAN, KEYS, DBSIZE,
// INCRBYFLOAT, and EXEC of a transaction that must read first or that changes the connection
// (SELECT).
//
// The connection parses no later request until the job has replied. A job does no I/O; the
// connection submits its calls.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/server/server_context.h"
#include "port/executor.h"

#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

enum class JobNext : std::uint8_t {
  call,  // submit what is in the builder
  done,  // the reply has been written
  // A streamed reply, which is the last reply on its connection. resume() is called without results
  // whenever the client can accept more, and its output is sent at once.
  more,
  wait,  // for an event outside the router: see Job::wait()
};

struct JobContext {
  ServerContext& server;
  ClientState& client;
  codec::CommandBuilder& call;  // initially empty; the job adds the next call's operations
  codec::RespWriter& reply;
};

class Job {
 public:
  Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  virtual ~Job() = default;
  // `args` is valid only during the call.
  [[nodiscard]] virtual JobNext start(JobContext& context, Arguments args) = 0;
  // Receives the results of a successful call. The connection replies to errors itself.
  [[nodiscard]] virtual JobNext resume(JobContext& context, base::ByteView results) = 0;
  // Follows JobNext::wait. After the job has called `wake`, resume() is called without results, in
  // a later turn. The job calls it once, and bounds its own wait.
  virtual void wait(port::Closure wake) { wake(); }
  // The call failed, and the connection sends the error reply.
  virtual void abandoned(JobContext& context) { static_cast<void>(context); }
  // For an EXEC whose last call had no effect: restores the client's queued transaction and returns
  // the job that retries it. Null: the command can be restarted from its arguments alone.
  [[nodiscard]] virtual std::unique_ptr<Job> give_back(ClientState& /*client*/) { return nullptr; }
  // Size of the results that are buffered for the reply.
  [[nodiscard]] virtual std::size_t held_bytes() const { return 0; }
  // Whether the job's reads must be linearizable even after READONLY.
  [[nodiscard]] virtual bool needs_latest() const { return false; }
  // Whether the next call touches no client data and so is not part of an interactive transaction.
  [[nodiscard]] virtual bool bypasses_interactive_txn() const { return false; }
};

using JobFactory = std::unique_ptr<Job> (*)();

std::unique_ptr<Job> make_watch_job();
std::unique_ptr<Job> make_scan_job();
std::unique_ptr<Job> make_keys_job();
std::unique_ptr<Job> make_dbsize_job();
std::unique_ptr<Job> make_getkeysinslot_job();
std::unique_ptr<Job> make_countkeysinslot_job();
std::unique_ptr<Job> make_incrbyfloat_job();  // and HINCRBYFLOAT
std::unique_ptr<Job> make_geo_search_job();
std::unique_ptr<Job> make_sort_job();
std::unique_ptr<Job> make_sync_job();
std::unique_ptr<Job> make_backup_job();
std::unique_ptr<Job> make_standby_job();
std::unique_ptr<Job> make_site_job();
// Runs the client's queued transaction optimistically: reads, computes, writes with read-set
// checks, and retries on a conflict.
std::unique_ptr<Job> make_computed_exec_job();
// Runs a queued transaction that contains scripts on the shard's leader.
std::unique_ptr<Job> make_scripted_exec_job();
std::unique_ptr<Job> make_evalsha_job();  // for a script that is not in this node's cache
std::unique_ptr<Job> make_script_load_job();
std::unique_ptr<Job> make_script_exists_job();
std::unique_ptr<Job> make_script_kill_job();
std::unique_ptr<Job> make_script_flush_job();
std::unique_ptr<Job> make_function_delete_job();
std::unique_ptr<Job> make_function_dump_job();
std::unique_ptr<Job> make_function_flush_job();
std::unique_ptr<Job> make_function_list_job();
std::unique_ptr<Job> make_function_load_job();
std::unique_ptr<Job> make_function_restore_job();
std::unique_ptr<Job> make_function_stats_job();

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
