// A node's part in synchronous mode and automatic failover: the gate in front of its clients, its
// lease of the failover lock, and the work of the meta shard's leader.
//
// Design: docs/design/0038. Threads: one reactor. Ownership: the parts outlive the service, and the
// service outlives the sessions of its gate. Destruction runs no callbacks.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/standby/options.h"
#include "cluster/standby/sync/mode.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/network.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::standby {

class SyncService {
 public:
  struct Parts {
    port::Executor& executor;
    port::Network& plain_network;  // to an http failover lock
    port::Network* lock_network;   // to an https failover lock; null: no TLS
    port::FileSystem& files;
    router::ClusterRouter& router;
    cluster::DirectoryAccess& directory;
    cluster::Log& log;
    const Options& options;
    model::NodeId self;
    std::string node_name;
    std::function<std::vector<model::Member>()> members;  // as this node knows them
    std::function<bool()> leads_meta_shard;
    // False while the router's map may be older than this node's admission to the cluster.
    std::function<bool()> has_applied_admission;
    // The standby has taken the lock. Starts a promotion, unless the cluster is no longer the
    // standby of this pair. Called on the leader of the meta shard, repeatedly until then.
    std::function<void(PairId)> promote;
  };

  explicit SyncService(Parts parts);
  ~SyncService();
  SyncService(const SyncService&) = delete;
  SyncService& operator=(const SyncService&) = delete;

  // The router for front ends (gate.h).
  [[nodiscard]] router::Router& gate();
  // Why the gate would refuse a read or a write now, for clients that wait without a call.
  // Errors: read_only, loading, lock_not_held.
  [[nodiscard]] base::Status check_access(model::KeyspaceId keyspace, bool is_write) const;
  // The router has a new shard map, or the meta shard has a new leader.
  void on_cluster_changed();
  void stop();

  // On the leader of the meta shard. Returns within 8 seconds: when the mode is in effect, or
  // with success while it is still `starting` or `stopping`, which status() explains. It may be
  // cancelled only after stop().
  port::Task<base::Status> set_mode(ModeOrder order);
  // Before a manual promotion. Takes the lock, if there is one, so that the primary's nodes stop
  // serving within its TTL. Returns within 3 seconds; after an error, they may go on.
  port::Task<base::Status> revoke_primary(Pairing pairing);

  [[nodiscard]] SyncStatus status() const;
  void append_metrics(base::MetricsText& out) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::standby
