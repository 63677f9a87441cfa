// Executes redis.call() for a script. Commands use the same encoders, jobs and renderers as those
// of ordinary clients, but get their results synchronously from the state that the script sees.
//
// In a cross-shard script the results arrive later. The command then returns, and is replayed with
// all its results so far once they arrive. So no command is on the stack of a paused script.
//
// Threads: the shard's reactor. Lives as long as the script runs.
#pragma once

#include "base/result.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/script/function_store.h"
#include "gateway/resp/script/script_request.h"
#include "gateway/resp/server/server_context.h"
#include "port/interpreter.h"
#include "port/script.h"

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class ScriptClient final : public port::ScriptHost {
 public:
  // `server` is the context that commands see. `user` supplies the script's permissions; null means
  // all permissions.
  ScriptClient(ServerContext& server, port::ScriptState& state, bool has_one_database,
               std::shared_ptr<const auth::User> user);

  // Sets the step that the following commands belong to. The step must outlive them.
  void begin(const ScriptStep& step);

  // One command may compute for long, so a run yields by time as well as by its steps.
  void begin_turn();
  [[nodiscard]] bool is_turn_over() const { return server_.executor.now() >= turn_ends_; }

  // port::ScriptHost
  void call(std::span<const base::ByteView> args, port::ReplyForm form,
            std::string& reply) override;
  [[nodiscard]] bool is_waiting() const override { return is_waiting_ || is_yielding_; }
  bool may_call(std::span<const base::ByteView> args) override;
  bool knows(std::span<const base::ByteView> args) override;

  // Runs a command of a transaction, with the same errors as on a connection.
  void run(const ScriptStep& command, codec::RespProtocol protocol, std::string& reply);
  // Finds the library of a function, which also determines whether the step is read-only. Returns
  // an error reply, or an empty string.
  [[nodiscard]] std::string find_function(const ScriptStep& step, Library& library,
                                          std::string& registered);
  // Also returns false while waiting for results and after a failure.
  [[nodiscard]] bool are_unchanged(std::span<const ScriptWatch> watched);
  // Set if the state has failed; everything that the script did is then discarded.
  [[nodiscard]] const std::optional<base::Error>& failure() const { return failure_; }
  // For attach_messages().
  [[nodiscard]] const std::string& published() const { return published_; }

 private:
  class SynchronousHost;

  // Whether a call is known to be its command's last, so that no replay needs its results.
  enum class IsLast : bool { no, yes };

  [[nodiscard]] std::string refusal(const CommandSpec& spec, Arguments args) const;
  [[nodiscard]] std::string key_access_error(const CommandSpec& spec, Arguments args) const;
  void execute(const CommandSpec& spec, Arguments args, codec::RespWriter& reply);
  void execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments args,
                    codec::RespWriter& reply);
  void execute_job(CommandId id, Arguments args, codec::RespWriter& reply);
  // Reads a row of the meta shard. Returns nullopt if it is absent or the state has failed.
  [[nodiscard]] std::optional<std::string> find_row(const std::string& key);
  // Returns the name of the function's library, and sets `function` to its registered spelling.
  [[nodiscard]] std::optional<std::string> find_in_any_case(std::string& function);
  // Call before the first ask() of a command, also for a replay.
  void begin_asking();
  // Returns false while waiting for results, or after writing an error reply.
  [[nodiscard]] bool ask(std::string& results, codec::RespWriter& reply,
                         IsLast is_last = IsLast::no);

  ServerContext& server_;
  port::ScriptState& state_;
  bool has_one_database_;
  std::shared_ptr<const auth::User> user_;
  const ScriptStep* step_ = nullptr;
  bool is_read_only_ = false;
  std::optional<bool> is_full_;  // of the keyspace, when the script began
  ClientState client_;
  codec::CommandBuilder builder_;
  std::string results_;
  bool is_waiting_ = false;
  bool is_yielding_ = false;  // the call has not begun, and is repeated in the next turn
  base::Instant turn_ends_ = base::Instant::never();
  std::vector<std::string> earlier_results_;  // of the current command, for a replay
  std::size_t asked_ = 0;                     // calls since the command was last started
  std::string published_;
  std::optional<base::Error> failure_;
};

}  // namespace ostraka::gateway::resp
