// Commands that take several calls one after the other: WATCH, SCAN, KEYS, DBSIZE, INCRBYFLOAT, and
// EXEC of a transaction that has to read first or that changes the connection (SELECT).
//
// A job is the last command of its connection until it has answered: nothing behind it is parsed
// meanwhile. It decides only; the connection submits its calls.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/server/server_context.h"

#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

enum class JobNext : std::uint8_t {
  call,  // submit what is in the builder
  done,  // the reply has been written
  // A reply in pieces, the last one of its connection: resume() is called without results whenever
  // the client can take more, and what it writes leaves at once.
  more,
};

struct JobContext {
  ServerContext& server;
  ClientState& client;
  codec::CommandBuilder& call;  // empty; filled for the next call
  codec::RespWriter& reply;
};

class Job {
 public:
  Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  virtual ~Job() = default;
  // `words` live during the call only.
  [[nodiscard]] virtual JobNext start(JobContext& context, Arguments args) = 0;
  // The results of the call; errors have been answered by the connection.
  [[nodiscard]] virtual JobNext resume(JobContext& context, base::ByteView results) = 0;
  // The call ended with an error, which the connection answers.
  virtual void abandoned(JobContext& context) { static_cast<void>(context); }
  // Of EXEC, whose last call has done nothing: gives the client its transaction back, for the job
  // that it returns. Null: the words of the command are all that it needs to begin again.
  [[nodiscard]] virtual std::unique_ptr<Job> give_back(ClientState& /*client*/) { return nullptr; }
  // Results that are kept for the reply.
  [[nodiscard]] virtual std::size_t held_bytes() const { return 0; }
  // Reads of this job must be linearizable whatever READONLY said.
  [[nodiscard]] virtual bool needs_latest() const { return false; }
  // The next call is about nothing of the client's: it is no part of an open transaction.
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
// Runs the queued transaction of the client: reads, computes, writes under guards, tries again.
std::unique_ptr<Job> make_computed_exec_job();
// The same of one with scripts, which runs where the shard is led.
std::unique_ptr<Job> make_scripted_exec_job();
std::unique_ptr<Job> make_evalsha_job();  // of a script that this node has not seen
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

// Of a command that stores what it has computed: how much that is, unless an operation failed.
void answer_stored(base::ByteView results, std::size_t stored, codec::RespWriter& reply);

// What events of keys call the write of a sum (codec::Reason).
[[nodiscard]] std::int64_t increment_event_reason(const ServerContext& server);

// A field of a hash: its value or nil; the guard that it still has this value, or is absent; a new
// value.
void add_field_read(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                    codec::CommandBuilder& call);
void add_field_check(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     std::optional<base::ByteView> value, codec::CommandBuilder& call);
void add_field_write(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     base::ByteView value, codec::CommandBuilder& call);

}  // namespace ostraka::gateway::resp
