// What all connections of a server share.
//
// Threads: the server's reactor.
#pragma once

#include "base/prng.h"
#include "gateway/auth/acl_log.h"
#include "gateway/memory/client_memory.h"
#include "gateway/resp/client/pause.h"
#include "gateway/resp/cluster/cluster_view.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/database/database_migrations.h"
#include "gateway/resp/options.h"
#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/script/script_cache.h"
#include "gateway/resp/server/latency_events.h"
#include "gateway/resp/server/monitors.h"
#include "gateway/resp/server/slow_log.h"
#include "gateway/resp/server_info.h"
#include "gateway/resp/statistics.h"
#include "gateway/resp/tracking/tracking.h"
#include "gateway/resp/types/key/cursor_cache.h"
#include "port/executor.h"
#include "router/router.h"

#include <functional>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

class BlockedCommands;  // blocked.h

struct ServerContext {
  port::Executor& executor;
  router::Router& router;
  ServerInfo& info;
  ClientMemory& memory;
  Channels& channels;
  Tracking& tracking;
  Options options;  // CONFIG SET changes it
  Statistics statistics;
  base::Prng prng;
  CursorCache cursors;
  ScriptCache scripts = {};            // that clients of this node have sent
  std::string address;                 // where the server listens
  bool draining = false;               // no command is begun any more
  BlockedCommands* blocked = nullptr;  // none where there are no connections
  // Visits every open connection in the order of their identifiers.
  std::function<void(const std::function<void(const ClientState&)>&)> visit_clients;
  // Ends another connection than the one whose command this is.
  std::function<void(std::uint64_t)> end_client = {};
  // Tells another connection that a copy is stale, or all of them; false: it has gone.
  std::function<bool(std::uint64_t, std::optional<base::ByteView>)> send_invalidation = {};
  Pause pause{executor};
  DatabaseMigrations moves = {};
  Monitors monitors = {};
  SlowLog slow_log = {};
  LatencyEvents latency_events = {};
  auth::AclLog acl_log = {};
  bool has_new_settings = false;  // by CONFIG SET, since the last look at time-outs
  bool is_retired = false;        // the node was removed: every command is refused
  std::uint32_t dumps = 0;        // that are being sent (SYNC)

  [[nodiscard]] const auth::Users& users() const { return *options.users; }
};

// Whether every node knows hashes, sets and what else has elements.
[[nodiscard]] inline bool has_collections(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionCollections;
}
// Why not: `refusal`, unless that is not known yet.
[[nodiscard]] std::string_view version_error(const ServerContext& server, std::string_view refusal);

}  // namespace ostraka::gateway::resp
