// Client-side caching for one connection (CLIENT TRACKING): records the keys that its commands read
// and sends invalidations.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/push_sender.h"
#include "gateway/resp/tracking/tracked_client.h"
#include "gateway/resp/tracking/tracking.h"

#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

class KeyTracker final : public InvalidationListener {
 public:
  KeyTracker(const ConnectionContext& context, CommandPipeline& pipeline, PushSender& pushes);

  // Call before a command executes; requires that tracking is on. Returns the keys whose
  // invalidations must follow the reply, or null if there are none.
  [[nodiscard]] std::unique_ptr<TrackedReads> before_command(const CommandSpec& spec,
                                                             Arguments args);
  // Call after the command has begun, even if it turned tracking off. `last_before` is the slot
  // that was last in the pipeline before the command.
  void after_command(std::unique_ptr<TrackedReads> reads, const Slot* last_before);

  void on_invalidate(std::optional<base::ByteView> key) override;
  [[nodiscard]] bool may_observe(model::KeyspaceId keyspace) override;
  // Sends an invalidation on this connection, also for a connection that redirects to this one.
  void send_invalidation(std::optional<base::ByteView> key);

 private:
  void follow_database_rules();
  [[nodiscard]] std::unique_ptr<TrackedReads> track(const CommandSpec& spec, Arguments args);
  void track_read(base::ByteView key, TrackedReads& reads);
  void track_write(base::ByteView key, TrackedReads& reads);

  ServerContext& server_;
  ClientState& client_;
  CommandPipeline& pipeline_;
  PushSender& pushes_;
  std::optional<std::string> database_rules_;  // under which the client has cached its keys
};

}  // namespace ostraka::gateway::resp
