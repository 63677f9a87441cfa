// What the parts of a NodeRouter share: ports, options, counters, and the completion of calls.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"
#include "routing/router/node_router.h"
#include "routing/router/router.h"
#include "routing/router/shard.h"

#include <cstddef>
#include <span>

namespace ostraka::router {

class ClientSession;

// The current destination of writes and linearizable reads.
struct Target {
  model::NodeId node;  // none: no leader is known
  bool here = false;
  friend bool operator==(const Target&, const Target&) = default;
};

class Context {
 public:
  Context(port::Executor& executor_ref, Shard& shard_ref, peer::Transport& transport_ref,
          const RouterOptions& given)
      : executor(executor_ref), shard(shard_ref), transport(transport_ref), options(given) {}
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;
  virtual ~Context() = default;

  // Schedules the sending of queued calls for the end of this reactor turn.
  virtual void request_flush() = 0;
  // Like Shard::submit_commands(), and also wakes the clients that are blocked on these writes.
  [[nodiscard]] virtual base::Status submit_commands(model::SessionId session,
                                                     model::Serial first_serial,
                                                     model::Serial acknowledged,
                                                     std::span<const base::ByteView> commands) = 0;
  // Completes a call. The caller must not use the call or the session afterwards.
  virtual void finish(ClientSession& session, Call& call,
                      const base::Result<base::ByteView>& results) = 0;

  [[nodiscard]] Target target() const {
    if (shard.leads()) {
      return {.node = options.self, .here = true};
    }
    const model::NodeId leader = shard.leader();
    return {.node = leader == options.self ? model::NodeId{} : leader, .here = false};
  }

  // Whether a call with this deadline must end. While the local replica executes a long command,
  // calls wait for it as they would in Redis, and `deadline` becomes the time of the next check.
  [[nodiscard]] bool is_overdue(base::Instant& deadline, base::Instant now) const {
    constexpr base::Duration kGrace = base::Duration::seconds(25);  // well below a session's life
    if (deadline <= now && now < deadline + kGrace && shard.is_executing_long_command()) {
      deadline = now + base::Duration::milliseconds(250);
    }
    return deadline <= now;
  }

  port::Executor& executor;
  Shard& shard;
  peer::Transport& transport;
  const RouterOptions options;
  RouterCounters counters;
};

}  // namespace ostraka::router
