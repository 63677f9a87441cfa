// Sends what a client did not request: pub/sub messages, MONITOR lines and invalidations.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/job_runner.h"
#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/server/monitors.h"

namespace ostraka::gateway::resp {

class PushSender final : public ChannelListener, public MonitorClient {
 public:
  PushSender(const ConnectionContext& context, CommandPipeline& pipeline, const JobRunner& jobs);

  // All messages of one turn are flushed together at its end.
  void push(base::ByteView message);

  void on_message(ChannelMessage& message) override;
  void on_gap() override;
  [[nodiscard]] bool on_monitor_line(base::ByteView line) override;
  void on_monitor_overflow() override;

 private:
  [[nodiscard]] bool may_hear_of(std::uint32_t database) const;

  ServerContext& server_;
  ClientState& client_;
  const ClientSocket& socket_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  const JobRunner& jobs_;
  bool is_flush_posted_ = false;
  bool has_gap_ = false;  // no message may follow, and the connection is about to end
};

}  // namespace ostraka::gateway::resp
