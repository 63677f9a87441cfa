// The blocking command of a connection, such as BLPOP. While the command waits, no later request is
// parsed, but the connection keeps reading so that it notices a disconnect.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/blocking/blocked_command.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"

#include <cstddef>
#include <memory>
#include <string_view>

namespace ostraka::gateway::resp {

class BlockingState final : public BlockedClient {
 public:
  BlockingState(const ConnectionContext& context, CommandPipeline& pipeline);

  [[nodiscard]] bool is_blocked() const { return blocked_ != nullptr; }
  // Requires is_blocked().
  [[nodiscard]] WaitingCommand& command() const { return *blocked_; }

  void execute(const CommandSpec& spec, EncodeFunction encode, Arguments args);
  // For a key with the name of a change stream. If it turns out to be an ordinary key, the command
  // leaves no reply and `run_ordinary` is called.
  void execute_on_changes(const CommandSpec& spec, Arguments args, port::Closure run_ordinary);
  // Requires is_blocked().
  void start_if_first();
  // Whether the connection keeps reading although `unparsed` bytes cannot be parsed yet.
  [[nodiscard]] bool keeps_reading(std::size_t unparsed) const;
  // Abandons the command, if there is one, without a reply.
  void abandon();
  // The same, but answers the command as cancelled.
  void cancel();

  void on_served(Render render, base::Instant began,
                 const base::Result<base::ByteView>& results) override;
  void on_unblocked(std::string_view error) override;

 private:
  [[nodiscard]] Slot& begin_slot(const CommandSpec& spec, Arguments args);
  void forget_command();
  [[nodiscard]] Slot& end_blocked();

  ServerContext& server_;
  ClientState& client_;
  ClientSocket& socket_;
  const CurrentRequest& request_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  WaitingCommand* blocked_ = nullptr;
  std::unique_ptr<WaitingCommand> change_command_;  // blocked_, if it is on a change stream
  Slot* blocked_slot_ = nullptr;
};

}  // namespace ostraka::gateway::resp
