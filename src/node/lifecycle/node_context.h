// What the phases of a node's life share: what it was given, who it is, its parts.
//
// Each phase is an object of its own: Joining, Forming, Serving, Reporting, Stopping; Node::Impl
// starts the node and holds them. Threads: one reactor. Ownership: Node::Impl owns the context and
// the phases, and all of them live as long as the node.
#pragma once

#include "admin/api/admin_api.h"
#include "admin/status/replica_counters.h"
#include "base/prng.h"
#include "cluster/agent/shard_agent.h"
#include "cluster/consistency/consistency_checks.h"
#include "cluster/controller/control_plane.h"
#include "cluster/membership/origin.h"
#include "cluster/membership/version_upgrade.h"
#include "cluster/rate_limited_log.h"
#include "cluster/rpc/admin_service.h"
#include "gateway/http/server.h"
#include "node/front_end.h"
#include "node/node.h"
#include "peer/transport.h"
#include "protocol/engines/engines.h"
#include "wal/data_directory.h"
#include "wal/wal.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

inline constexpr model::ShardId kShard = model::kMetaShard;
// Between two looks at a running node, and two attempts to join.
inline constexpr base::Duration kHousekeeping = base::Duration::milliseconds(500);

// What exists once the identity is known; built and destroyed together, members in wiring order.
struct Components {
  std::unique_ptr<wal::Wal> log;
  std::unique_ptr<port::Engine> engine;
  std::unique_ptr<peer::Transport> transport;
  std::vector<std::unique_ptr<FrontEnd>> front_ends;
  std::unique_ptr<cluster::LocalChecksums> checksums;
  std::unique_ptr<store::Store> store;
  std::unique_ptr<cluster::ShardAgent> agent;
  std::unique_ptr<cluster::ControlPlane> control_plane;
  std::unique_ptr<admin::AdminApi> admin_api;
  std::unique_ptr<cluster::AdminService> admin;
  std::unique_ptr<cluster::ConsistencyChecks> checks;
  std::unique_ptr<cluster::ClusterVersionUpgrade> version;
  std::unique_ptr<gateway::http::Server> http;

  // Null before it exists.
  [[nodiscard]] router::ClusterRouter* router() const {
    return agent == nullptr ? nullptr : &agent->router();
  }
  // The reverse of building; whoever listens to the parts is still there.
  void destroy();
};

struct NodeContext {
  NodeContext(Environment environment_given, Options options_given, NodeListener& listener_given);

  // Tells the listener, once, that the node cannot go on.
  void fatal(const base::Error& reason);
  // A committed membership excludes this node: it stops serving clients, for good.
  void retire();
  // One line for the operator; what a loop repeats comes rarely.
  void log(LogLevel level, const std::string& line);
  [[nodiscard]] base::Instant now() const { return environment.executor.now(); }
  // Expires when the node is destroyed: for callbacks that may come later.
  [[nodiscard]] std::weak_ptr<bool> alive() const { return alive_token; }
  // As Node::change_secrets().
  void change_secrets(std::string password, std::string peer_secret);
  // Null while the shard is not open.
  [[nodiscard]] replica::Replica* replica() const;
  // Clients are served, and the leader can be reached.
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] Addresses addresses() const;
  // Where this node was told that its peers reach it; empty when it was not told.
  [[nodiscard]] std::string advertised_address() const;
  // The same for the first entry of a new member, which needs one.
  [[nodiscard]] std::string first_address() const;
  // The newest membership that this node has, or that of its first start while its log does not
  // reach up to its admission.
  [[nodiscard]] const model::Configuration& members() const;
  // This node in members(); null when it is none of them.
  [[nodiscard]] const model::Member* own_entry() const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

  Environment environment;
  Options options;
  NodeListener& listener;
  base::Prng prng;
  wal::Identity identity;
  cluster::Origin origin;
  const protocol::Engine* engine = nullptr;  // once the identity is known
  base::Instant started_at;
  admin::ReplicaCounters closed_replicas;
  Components parts;
  std::string http_tls;  // where HTTP is served with TLS; empty: nowhere
  cluster::RateLimitedLog rate_limited_log{environment.executor, environment.log};
  bool failed = false;
  bool removed = false;
  bool has_opened_front_ends = false;  // stays true after stop()
  bool serving = false;                // from the opening of the front ends to stop()
  std::shared_ptr<bool> alive_token = std::make_shared<bool>(true);
};

}  // namespace ostraka::node
