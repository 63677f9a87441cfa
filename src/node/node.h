// One node, assembled from ports: data directory, log, engine, peers, the shard, the router, the
// Redis and HTTP front ends. The same class runs in the server and in the simulator.
//
// Order of starting: lock and identity of the directory; log; engine; the shard from checkpoint and
// log; listeners. Order of stopping: leadership is handed over while clients are served; the Redis
// front end takes no new connection, answers what is in flight and refuses what comes
// (drain_limit); checkpoint; peers. Threads: one reactor. Ownership: Environment outlives the node.
// Destroying a node that was not stopped is a crash.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/consistency/check_types.h"
#include "cluster/membership/members.h"
#include "gateway/resp/options.h"
#include "leaderless/service.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "node/environment.h"
#include "peer/transport.h"
#include "router/cluster_router.h"
#include "store/store.h"
#include "wal/wal.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::node {

inline constexpr const char* kPeerListen = "127.0.0.1:7379";

struct Options {
  std::string name = "n1";
  std::string version = "0";
  // Empty = this node's address in the membership of its data directory; of a fresh one
  // kPeerListen.
  std::string peer_listen;
  // May it listen at that address, which nobody gave at this start? Null = yes.
  std::function<base::Status(const std::string&)> may_listen;
  std::string advertise;  // where peers reach this node; empty = peer_listen, or as before
  // Empty: nowhere.
  std::string redis_listen = "127.0.0.1:6379";
  std::string http_listen = "127.0.0.1:8379";
  // The same on Environment::secure_network.
  std::string redis_tls_listen;
  std::string http_tls_listen;
  std::vector<cluster::InitialMember> cluster;  // sorted by name; empty = a cluster of one
  std::string engine;  // of replication, by name; empty = as stored, told, Raft
  std::string join;    // peer address of any member; empty = do not join
  std::string peer_secret;
  // The highest cluster version that this program knows.
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  // How long every member must have known a new cluster version before it is raised, and the way
  // back to the release before ends; none: held back. A cluster that began with this program has
  // no release before, and does not wait.
  std::optional<base::Duration> raise_version_after = base::Duration::seconds(3600);
  // A node that is silent for so long is given up: its copies of shards are made good on others.
  // Shorter: a mere reboot has its data copied; longer: shards lack a copy for longer.
  base::Duration dead_after = base::Duration::seconds(300);
  // Neighbouring shards that were small and quiet for so long become one. Shorter: load that comes
  // and goes splits and merges them again and again; longer: more shards stay.
  base::Duration merge_after = base::Duration::seconds(600);
  // Where it stands; empty: as the directory has it.
  std::map<std::string, std::string> labels;
  // Keyspace by name -> HOST:PORT where clients of Redis Cluster are served.
  std::map<std::string, std::string> redis_cluster;
  // The same keyspaces -> what those clients are told to connect to; absent: where it listens.
  std::map<std::string, std::string> advertise_redis_cluster;
  std::string config_file;  // for INFO
  std::string executable;   // for INFO
  std::uint64_t seed = 0;   // new for every process start
  gateway::resp::Options redis;
  store::Options store;
  kv::StateMachineOptions state;
  wal::Options wal;
  router::RouterOptions router;
  leaderless::Options leaderless;
  cluster::ConsistencyOptions consistency;
  // For handing over and draining, and of it for commands in flight. Shorter: more commands end as
  // unknown, and the others may have to elect. Longer: a node whose disk hangs ends later.
  base::Duration stop_limit = base::Duration::seconds(5);
  base::Duration drain_limit = base::Duration::seconds(2);
};

struct Addresses {
  std::string peer;
  std::string redis;
  std::string http;
  std::string redis_tls;
  std::string http_tls;
};

class NodeListener {
 public:
  NodeListener() = default;
  NodeListener(const NodeListener&) = delete;
  NodeListener& operator=(const NodeListener&) = delete;
  virtual ~NodeListener() = default;
  // Serving: every listener is open.
  virtual void on_ready(const Addresses& addresses) = 0;
  // The node cannot go on (failed sync, damaged data, refused by its cluster). The program prints
  // the reason and ends.
  virtual void on_fatal(const base::Error& reason) = 0;
  // What Replica::request_state_hash() asked for: every replica has the same hash at that entry.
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

  // Blocking work of starting; a joining node goes on after it returned. Errors: identity_mismatch,
  // busy (locked directory), corruption, address_in_use, … with what to do in the context.
  [[nodiscard]] base::Status start();
  // Hands over, drains, writes the last checkpoint, then calls back; within options.stop_limit.
  void stop(std::move_only_function<void()> on_stopped);

  // The password of clients and the secret of peers, for greetings from now on: who is connected
  // stays.
  void change_secrets(std::string password, std::string peer_secret);
  // Who may log in beside the default user, and what each may do, in the words of a Redis ACL file.
  // Error: invalid_argument, which names the line; then all is as it was.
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
