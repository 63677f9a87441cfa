// A stream command on a key whose name has the prefix of change streams (stream_names.h).
//
// A stream that is stored under that name takes precedence, because earlier releases allowed the
// name. Otherwise the command checks the user's permissions and passes control to its task
// (tasks.h), for which it sends requests, collects changes and replies.
//
// Threads: the server's reactor. Owned by a shared_ptr.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "gateway/resp/blocking/blocked_command.h"
#include "gateway/resp/changes/collector.h"
#include "routing/changes/shards.h"
#include "routing/router/callback_client.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

// The steps of one kind of command. It ends the command with reply() or fail().
class ChangeTask {
 public:
  ChangeTask() = default;
  ChangeTask(const ChangeTask&) = delete;
  ChangeTask& operator=(const ChangeTask&) = delete;
  virtual ~ChangeTask() = default;
  virtual void start() = 0;
};

class ChangeCommand final : public WaitingCommand,
                            public std::enable_shared_from_this<ChangeCommand> {
 public:
  struct Client {
    ClientState& state;
    BlockedClient& replies;
    // Called instead of a reply if the command must run like any other stream command.
    port::Closure on_ordinary_key;
  };

  // Requires Options::changes.
  ChangeCommand(ServerContext& server, Client client, const CommandSpec& spec, Arguments args);

  // --- WaitingCommand ---
  void start() override;
  void abandon() override;
  void unblock(Unblock how) override;
  [[nodiscard]] bool has_begun() const override { return is_started_ && blocks_; }
  [[nodiscard]] bool is_being_served() const override { return !is_waiting_; }
  [[nodiscard]] std::size_t held_bytes() const override;

  // --- For the task ---
  [[nodiscard]] CommandId id() const { return spec_.id; }
  [[nodiscard]] Arguments args() const { return args_; }
  [[nodiscard]] base::ByteView key() const { return key_; }
  [[nodiscard]] const changes::Keyspace& keyspace() const { return keyspace_; }
  // What the ordinary encoder has made of the arguments.
  [[nodiscard]] const codec::Operation& operation() const { return operation_; }
  [[nodiscard]] base::Instant now() const { return server_.executor.now(); }
  [[nodiscard]] base::Duration call_deadline() const { return server_.options.call_deadline; }

  // The closures run in a later turn, unless the command has ended. A failed call ends it.
  void ask(codec::CommandBuilder command, std::move_only_function<void(base::ByteView)> then);
  void collect(const ChangeQuery& query, std::move_only_function<void(Collected)> then);
  // Like collect(), but passes nothing if the start is no longer retained.
  void collect_if_retained(const ChangeQuery& query,
                           std::move_only_function<void(std::optional<Collected>)> then);

  // `results` have the shape that operation() would return.
  void reply(base::ByteView results);
  void fail(std::string_view error);

 private:
  void on_key_types(base::ByteView results);
  void on_no_stream(const base::Error& reason);
  void on_stream_found();
  [[nodiscard]] bool check_permissions();
  void use_ordinary_key();
  void on_blocked();
  void fail_with(const base::Error& error);
  void release();

  ServerContext& server_;
  Client client_;
  const CommandSpec& spec_;
  const std::vector<std::string> words_;
  const std::vector<base::ByteView> args_;
  base::ByteView key_;  // the first key with the prefix
  const bool blocks_;
  changes::Keyspace keyspace_;
  std::string encoded_;  // operation_ points into it
  codec::Operation operation_;
  Render render_ = Render::value;
  std::unique_ptr<ChangeTask> task_;

  std::unique_ptr<router::CallbackClient> calls_;  // null once the command has ended
  std::shared_ptr<Collector> collector_;
  base::Instant began_;  // excludes the time spent blocked
  bool is_started_ = false;
  bool is_waiting_ = false;
  std::optional<Unblock> unblock_reason_;
};

}  // namespace ostraka::gateway::resp
