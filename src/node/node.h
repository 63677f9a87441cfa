// One node, assembled from ports: data directory, log, storage engine, peers, shards, router, and
// the Redis, etcd and HTTP front ends. The same class runs in the server and in the simulator.
//
// Start order: directory lock and identity; log; storage engine; the meta shard from its checkpoint
// and log; listeners. Stop order: leadership is transferred while clients are still served; the
// Redis front end stops accepting connections, answers requests in flight and rejects new ones
// (drain_limit); checkpoint; peers.
// Threads: one reactor. Ownership: Environment outlives the node. Destroying a node that was not
// stopped is equivalent to a crash.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/consistency/check_types.h"
#include "cluster/membership/members.h"
#include "cluster/standby/options.h"
#include "gateway/resp/options.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "node/environment.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"
#include "routing/leaderless/service.h"
#include "routing/router/cluster_router.h"
#include "storage/tables/options.h"
#include "storage/wal/wal.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node {

inline constexpr const char* kPeerListen = "127.0.0.1:7379";

// The listeners for etcd clients (docs/etcd.md).
struct EtcdOptions {
  // Keyspace name -> HOST:PORT. The cluster creates the keyspace `etcd` by itself.
  std::map<std::string, std::string> listen;
  // Keyspace name -> the URL in member lists; absent: derived from the listen address.
  std::map<std::string, std::string> advertise;
  bool is_https = false;  // the scheme of derived URLs
  // How often an idle watch that asked for progress notifications gets one.
  base::Duration progress_interval = base::Duration::seconds(600);
  // Absent: etcd's defaults.
  std::optional<std::size_t> request_bytes_max = {};
  std::optional<std::size_t> txn_operations_max = {};
  std::set<std::string, std::less<>> client_names =
      {};  // of the permitted certificates; empty: all
};

struct Options {
  std::string name = "n1";
  std::string version = "0";
  // Empty: this node's address in the stored membership, or kPeerListen for a fresh directory.
  std::string peer_listen;
  // Checks a listen address that was not configured explicitly for this start. Null: allowed.
  std::function<base::Status(const std::string&)> may_listen;
  std::string advertise;  // where peers reach this node; empty: peer_listen, or the stored address
  // Empty: no listener.
  std::string redis_listen = "127.0.0.1:6379";
  std::string http_listen = "127.0.0.1:8379";
  // The same on Environment::secure_network.
  std::string redis_tls_listen;
  std::string http_tls_listen;
  std::vector<cluster::InitialMember> cluster;  // sorted by name; empty: a single-node cluster
  std::string engine;  // replication engine; empty: the stored one, the cluster's, or Raft
  std::string join;    // peer address of any member; empty: do not join
  // The seed nodes of discovery, in the operator's order; empty: use `cluster` or `join`.
  std::vector<cluster::InitialMember> discover = {};
  std::string peer_secret;
  std::uint64_t audit_bytes_max = 100U << 20;  // of all files of the audit log together
  std::string audit_entry;  // the name in the data directory that holds the audit log; empty: none
  // The highest cluster version that this binary supports.
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  // How long all members must have supported a new cluster version before it is raised, which ends
  // the option to downgrade. None: never raise it. A cluster created by this release has nothing to
  // downgrade to, and does not wait.
  std::optional<base::Duration> raise_version_after = base::Duration::seconds(3600);
  // A node that is silent for this long is declared dead, and its shards are re-replicated.
  // Shorter: a reboot causes data to be copied. Longer: shards stay under-replicated for longer.
  base::Duration dead_after = base::Duration::seconds(300);
  // Adjacent shards that have been small and lightly loaded for this long are merged. Shorter:
  // fluctuating load splits and merges them repeatedly. Longer: more shards remain.
  base::Duration merge_after = base::Duration::seconds(600);
  // The node's placement labels; empty: keep those stored in the directory.
  std::map<std::string, std::string> labels;
  // Keyspace name -> HOST:PORT on which Redis Cluster clients are served.
  std::map<std::string, std::string> redis_cluster;
  // Keyspace name -> the address advertised to those clients; absent: the listen address.
  std::map<std::string, std::string> advertise_redis_cluster;
  // Keyspace name or database number -> HOST:PORT on which that keyspace is database 0.
  std::map<std::string, std::string> redis_keyspace;
  std::vector<std::string> sentinel_names;  // the master names for Sentinel clients; empty: off
  std::string sentinel_announce;  // HOST[:PORT] for those clients; empty: the listen address
  bool sentinel_roles = false;    // ROLE, INFO and HELLO agree with SENTINEL
  std::string flags_json = "{}";  // for GET /admin/flags; holds no secret
  std::string config_file;        // for INFO
  std::string executable;         // for INFO
  std::uint64_t seed = 0;         // new for every process start
  gateway::resp::Options redis;
  EtcdOptions etcd;
  standby::Options standby;
  store::Options store;
  kv::StateMachineOptions state;
  tables::Options tables;
  wal::Options wal;
  router::RouterOptions router;
  leaderless::Options leaderless;
  cluster::ConsistencyOptions consistency;
  // The time limit for a graceful stop, and the part of it for commands in flight. Shorter: more
  // commands end with an unknown outcome, and the other nodes may need an election. Longer: a node
  // with a hung disk exits later.
  base::Duration stop_limit = base::Duration::seconds(5);
  base::Duration drain_limit = base::Duration::seconds(2);
};

struct Addresses {
  std::string peer;
  std::string redis;
  std::string http;
  std::string redis_tls;
  std::string http_tls;
  std::map<std::string, std::string> etcd = {};            // keyspace name -> HOST:PORT
  std::map<std::string, std::string> redis_keyspace = {};  // likewise
};

class NodeListener {
 public:
  NodeListener() = default;
  NodeListener(const NodeListener&) = delete;
  NodeListener& operator=(const NodeListener&) = delete;
  virtual ~NodeListener() = default;
  // Serving: every listener is open.
  virtual void on_ready(const Addresses& addresses) = 0;
  // The node cannot continue (failed sync, corruption, rejection by its cluster). The program
  // prints the reason and exits.
  virtual void on_fatal(const base::Error& reason) = 0;
  // The result of Replica::request_state_hash(). All replicas have the same hash at that entry.
  virtual void on_state_hash(model::ShardId /*shard*/, model::LogIndex /*index*/,
                             std::uint64_t /*hash*/) {}
  // A consistency check that this node ran as the shard's leader has ended. `text`: its log line.
  virtual void on_consistency_check(model::ShardId /*shard*/, cluster::CheckOutcome /*outcome*/,
                                    const std::string& /*text*/) {}
};

class Node final {
 public:
  // Both outlive the node.
  Node(Environment environment, Options options, NodeListener& listener);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Does the blocking part of startup; a joining node continues after this returns. Errors:
  // identity_mismatch, busy (locked directory), corruption, address_in_use, …, with the remedy in
  // the error's context.
  [[nodiscard]] base::Status start();
  // Transfers leadership, drains, writes a last checkpoint and calls back, within `stop_limit`.
  void stop(std::move_only_function<void()> on_stopped);

  // Changes the client password and the peer secret for new connections. Existing ones stay open.
  void change_secrets(std::string password, std::string peer_secret);
  // Changes the passwords of Options::standby for later logins.
  void change_standby_passwords(std::string password, std::string lock_password);
  // Loads users and their permissions from the text of a Redis ACL file. Errors: invalid_argument,
  // which names the line; nothing changes in that case.
  [[nodiscard]] base::Status load_users(base::ByteView text);

  [[nodiscard]] model::NodeId id() const;
  [[nodiscard]] model::ClusterId cluster() const;
  // For the simulator's workloads and invariants. Null before start().
  [[nodiscard]] router::ClusterRouter* router();
  [[nodiscard]] store::Store* store();
  [[nodiscard]] leaderless::Service* leaderless();
  [[nodiscard]] Addresses addresses() const;

  class Impl;  // node/lifecycle/node_impl.h

 private:
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::node
