// A stream command on a key whose name has the prefix of change streams (stream_names.h).
//
// A stream that is stored under that name takes precedence, because earlier releases allowed the
// name. Otherwise the command checks the user's permissions and passes control to its task
// (tasks.h), for which it sends requests and collects changes.
//
// Threads: the server's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "gateway/resp/blocking/blocked_command.h"
#include "gateway/resp/command/job.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/changes/reader.h"
#include "routing/changes/shards.h"

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ostraka::gateway::resp {

struct ChangeQuery {
  changes::Start start;
  changes::Limits limits = {};
  // Waits for a first change until then. Without it, the batch covers all acknowledged changes, as
  // far as the limits allow.
  std::optional<base::Instant> block_until = {};
  // Another query follows, so an empty result at `block_until` need not be confirmed by the shards.
  bool is_poll = false;
  // If a shard holds the stream back, the changes before that point are better than an error.
  bool accepts_part = false;
};

struct Collected {
  changes::Batch batch;
  changes::Progress progress = changes::Progress::caught_up;
  changes::ChangeId position = {};  // both as in changes::Reader
  changes::ChangeId oldest_cursor = {};
};

// The text of an error reply, which is empty for a timeout; or the error of a write, whose outcome
// may be unknown.
using ChangeError = std::variant<std::string, base::Error>;
// A command's own results have the shape that ChangeCommand::operation() would return.
template <typename T = std::string>
using ChangeResult = std::expected<T, ChangeError>;

// The client's callbacks may destroy the command.
class ChangeCommand final : public WaitingCommand {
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
  void abandon() override { tasks_.cancel(); }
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

  // Refuses a position that another cluster has issued.
  [[nodiscard]] ChangeResult<void> check_tag(codec::StreamId id) const;

  port::Task<ChangeResult<>> ask(codec::CommandBuilder command);
  // One query at a time.
  port::Task<ChangeResult<Collected>> collect(ChangeQuery query);
  // Like collect(), but returns nothing if the start is no longer retained.
  port::Task<ChangeResult<std::optional<Collected>>> collect_if_retained(ChangeQuery query);

 private:
  using Outcome = ChangeResult<std::optional<std::string>>;  // nothing: the key is an ordinary one

  port::Task<Outcome> run();
  // Both return false if the key is an ordinary one.
  port::Task<ChangeResult<bool>> find_stream();
  [[nodiscard]] ChangeResult<bool> without_stream(const base::Error& reason) const;
  [[nodiscard]] ChangeResult<void> encode_operation();
  [[nodiscard]] ChangeResult<void> check_permissions();
  // Returns nothing if it would block a client that has been unblocked. Errors: those of the
  // reader; deadline_exceeded, whose context names the shard if possible.
  port::Task<std::optional<base::Result<changes::Progress>>> fill_batch(ChangeQuery query);
  void finish(const Outcome& outcome);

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

  std::unique_ptr<changes::Reader> reader_;  // null between queries
  changes::Batch batch_;
  port::Condition reader_progress_;
  base::Instant began_;  // excludes the time spent blocked
  bool is_started_ = false;
  bool is_waiting_ = false;
  std::optional<Unblock> unblock_reason_;
  port::TaskGroup tasks_{server_.executor};
};

}  // namespace ostraka::gateway::resp
