// The state that all connections of a server share.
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
#include "port/network.h"
#include "routing/router/router.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

class BlockedCommands;  // blocked_command.h
class ClusterLink;      // cluster_link.h
class Replicas;         // replicas.h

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
  ScriptCache scripts = {};            // scripts that this node's clients have sent
  std::string address;                 // where the server listens
  bool draining = false;               // no new command is started
  BlockedCommands* blocked = nullptr;  // null in a context without connections
  // Visits every open connection in the order of their identifiers.
  std::function<void(const std::function<void(const ClientState&)>&)> visit_clients;
  // Closes a connection other than that of the current command.
  std::function<void(std::uint64_t)> end_client = {};
  // Sends another connection an invalidation for a key, or for all keys. Returns false if that
  // connection has closed.
  std::function<bool(std::uint64_t, std::optional<base::ByteView>)> send_invalidation = {};
  // Opens the private connection of a transaction handle, for the user of the given client. The
  // result is valid until the stream is closed.
  std::function<ClientState&(std::unique_ptr<port::Stream>, const ClientState&)> connect_handle =
      {};
  // Whether a write that began by the given time is still running. The job of the given client, if
  // any, does not count.
  std::function<bool(base::Instant, const ClientState*)> is_writing = {};
  Pause pause{executor};
  DatabaseMigrations moves = {};
  Monitors monitors = {};
  SlowLog slow_log = {};
  LatencyEvents latency_events = {};
  auth::AclLog acl_log = {};
  bool has_new_settings = false;        // CONFIG SET ran since the last timeout check
  bool is_retired = false;              // the node was removed: every command is refused
  Replicas* replicas = nullptr;         // null in a context without connections
  std::uint32_t dumps = 0;              // SYNC dumps in progress
  ClusterLink* cluster_link = nullptr;  // null: administrative commands cover only this server

  [[nodiscard]] const auth::Users& users() const { return *options.users; }
};

// Whether every node supports hashes, sets and the other collections.
[[nodiscard]] inline bool has_collections(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionCollections;
}
// The error for a feature above the cluster version: `refusal`, unless the version is not known
// yet.
[[nodiscard]] std::string_view version_error(const ServerContext& server, std::string_view refusal);

}  // namespace ostraka::gateway::resp
