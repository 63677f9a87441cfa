// A client inside a script: its commands are those of every client, through the same encoders, jobs
// and renderers, but each has its results at once, from the state that the script sees.
//
// Over shards it has not. Then the command is left, and begun again when they have come, with all
// results that it has had so far: so nothing of it is on the stack of a script that pauses.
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
  // `server` stands for this node, as far as commands ask it.
  // `user`: whose rights its scripts have; null: they may do everything.
  ScriptClient(ServerContext& server, port::ScriptState& state, bool has_one_database,
               std::shared_ptr<const auth::User> user);

  // The next commands are those of this step, which outlives them.
  void begin(const ScriptStep& step);

  // port::ScriptHost
  void call(std::span<const base::ByteView> args, port::ReplyForm form,
            std::string& reply) override;
  [[nodiscard]] bool is_waiting() const override { return is_waiting_; }
  bool may_call(std::span<const base::ByteView> args) override;
  bool knows(std::span<const base::ByteView> args) override;

  // A command of a transaction: errors are those that a connection would give.
  void run(const ScriptStep& command, codec::RespProtocol protocol, std::string& reply);
  // The library of a function; an error reply, or nothing. Whether the step must not write follows
  // from it too.
  [[nodiscard]] std::string find_function(const ScriptStep& step, Library& library,
                                          std::string& registered);
  // False, too, when it waits or has failed.
  [[nodiscard]] bool are_unchanged(std::span<const ScriptWatch> watched);
  // Why the state can't go on; then nothing that the script did counts.
  [[nodiscard]] const std::optional<base::Error>& failure() const { return failure_; }
  // For attach_messages().
  [[nodiscard]] const std::string& published() const { return published_; }

 private:
  [[nodiscard]] std::string refusal(const CommandSpec& spec, Arguments args) const;
  [[nodiscard]] std::string key_access_error(const CommandSpec& spec, Arguments args) const;
  void execute(const CommandSpec& spec, Arguments args, codec::RespWriter& reply);
  void execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments args,
                    codec::RespWriter& reply);
  void execute_job(Job& job, Arguments args, codec::RespWriter& reply);
  // A row of the home shard; none: it is not there, or the state has failed.
  [[nodiscard]] std::optional<std::string> find_row(const std::string& key);
  // The name of its library; `function` becomes what it was registered as.
  [[nodiscard]] std::optional<std::string> find_in_any_case(std::string& function);
  // Before the first ask() of a command, also when it is begun again.
  void begin_asking();
  // False: it waits; or failed, answered.
  [[nodiscard]] bool ask(std::string& results, codec::RespWriter& reply);

  ServerContext& server_;
  port::ScriptState& state_;
  bool has_one_database_;
  std::shared_ptr<const auth::User> user_;
  const ScriptStep* step_ = nullptr;
  bool is_read_only_ = false;
  ClientState client_;
  codec::CommandBuilder builder_;
  std::string results_;
  bool is_waiting_ = false;
  std::vector<std::string> earlier_results_;  // of this command, over shards
  std::size_t asked_ = 0;                     // since it was last begun
  std::string published_;
  std::optional<base::Error> failure_;
};

}  // namespace ostraka::gateway::resp
