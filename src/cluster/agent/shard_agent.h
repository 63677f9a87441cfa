// The part of cluster management that runs on every node. It follows the directory, keeps the local
// replicas and the router's shard map in line with it, and exchanges reports with the other nodes.
//
// A cluster without sharded keyspaces pays one key lookup, twenty times a second. Threads: one
// reactor. Ownership: the parts and the listener that it is given outlive it.
#pragma once

#include "cluster/agent/diverged_replicas.h"
#include "cluster/agent/frozen_shards.h"
#include "cluster/agent/leaderless_host.h"
#include "cluster/agent/primary_config_sync.h"
#include "cluster/agent/recovery/recovery_responder.h"
#include "cluster/agent/replica_adoption.h"
#include "cluster/agent/replica_manager.h"
#include "cluster/agent/replica_shard.h"
#include "cluster/agent/shard_map_builder.h"
#include "cluster/agent/shard_reconciler.h"
#include "cluster/agent/timeout_sync.h"
#include "cluster/directory/directory_access.h"
#include "cluster/directory/directory_checkpoints.h"
#include "cluster/log.h"
#include "cluster/process_info.h"
#include "cluster/rate_limited_log.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "cluster/rpc/admin_service.h"
#include "model/cluster_version.h"
#include "port/task/task_group.h"
#include "routing/leaderless/service.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::tables {
class TableCache;
}  // namespace ostraka::tables

namespace ostraka::cluster {

class SharedStorageService;  // shared_storage/shared_storage_service.h

// The first cluster version that has a directory of keyspaces.
inline constexpr model::ClusterVersion kKeyspacesVersion{2};

class ShardAgent {
 public:
  // Connects the agent to the control plane, the admin API and the front ends.
  class Listener {
   public:
    Listener() = default;
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;
    virtual ~Listener() = default;

    // A report has named the leader of the shard.
    virtual void on_leader_heard(model::ShardId shard) = 0;
    // The local replica of the directory was read. The router still has the previous map.
    virtual void on_directory(const model::Directory& directory) = 0;
    // The router has a new shard map.
    virtual void on_routed() = 0;
    // Called on each tick while this node leads the meta shard.
    virtual void on_leader_tick(const model::Directory& directory) = 0;
    // Called on each tick, with whether the cluster version has reached kKeyspacesVersion.
    virtual void on_version_checked(bool supports_keyspaces) = 0;
  };

  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::Engine& engine;
    port::LogStore& wal;
    port::FileSystem& files;
    peer::Transport& transport;
    ProcessInfo& process;
    Log& log;
    model::ReplicaNode self;
    kv::StateMachineOptions state;  // for each replica
    router::RouterOptions router;
    std::string name;                           // of this node
    std::map<std::string, std::string> labels;  // from the flags; cleared once stored
    port::LogStore& journal;
    leaderless::Options leaderless;
    std::uint64_t seed;  // new for each process start
    model::ClusterId cluster;
    std::shared_ptr<tables::TableCache> tables;
  };

  ShardAgent(const Parts& parts, Listener& listener);
  ~ShardAgent();
  ShardAgent(const ShardAgent&) = delete;
  ShardAgent& operator=(const ShardAgent&) = delete;

  [[nodiscard]] router::ClusterRouter& router() { return router_; }
  [[nodiscard]] const router::ClusterRouter& router() const { return router_; }
  [[nodiscard]] const router::Shard& shard(model::ShardId id) { return shards_.at(id); }
  [[nodiscard]] ShardReports& reports() { return reports_; }
  // Whether anti-entropy can restore this node's leaderless rows. False while that is unknown.
  [[nodiscard]] bool are_leaderless_keys_replicated() const {
    return are_leaderless_keys_replicated_;
  }
  [[nodiscard]] leaderless::Service& leaderless() { return leaderless_; }
  [[nodiscard]] SharedStorageService& shared_storage() { return *shared_storage_; }
  [[nodiscard]] NodeReports& node_reports() { return nodes_; }
  [[nodiscard]] DirectoryAccess& directory() { return directory_; }
  // As LocalDirectory::read(). It needs no quorum, and may be stale.
  [[nodiscard]] std::shared_ptr<const ReadDirectory> local_copy() { return local_.read(); }
  [[nodiscard]] RecoveryResponder& replica_inspection() { return recovery_responder_; }
  [[nodiscard]] const model::Timeouts& timeouts() const { return timeouts_.in_force(); }
  [[nodiscard]] Log& log() { return log_; }
  [[nodiscard]] std::uint64_t lost_writes() const { return diverged_.lost_writes(); }
  // As ReplicaManager::kept().
  [[nodiscard]] std::map<model::ShardId, std::string> kept() const { return replicas_.kept(); }
  // Opens the replicas on disk. Blocks; called at startup, after the meta shard is open.
  void open_stored() { replicas_.open_stored(); }
  // From then on the agent sends and answers requests through `admin`.
  void attach(AdminService& admin);
  // Starts to follow the directory. Requires attach().
  void start();
  // Gives the router a new shard map at once if the local directory has changed.
  void refresh_routes();
  // Sets this node's addresses for Redis Cluster clients, by keyspace.
  void announce(std::map<std::string, std::string> cluster_addresses) {
    cluster_addresses_ = std::move(cluster_addresses);
  }
  // Sets this node's URLs for etcd clients, by keyspace.
  void announce_etcd(std::map<std::string, std::string> urls) { etcd_urls_ = std::move(urls); }
  // Takes the body of a shard_report frame.
  void on_report(model::NodeId from, base::ByteView body);
  // As store::StoreListener.
  void on_role(model::ShardId shard);
  void on_split(model::ShardId shard, model::ShardId child);
  void on_merge(model::ShardId shard, model::ShardId right) {
    reports_.on_change(shard);
    reports_.on_change(right);
  }
  // Starts a leadership transfer for every shard led here, without waiting for the results.
  void hand_over();
  // The caller stops router() and leaderless() itself.
  void stop();

 private:
  void tick();
  void route(const std::optional<model::ShardBounds>& reported = std::nullopt);
  [[nodiscard]] bool route_changes(const ReadDirectory& read, const ShardChanges& changes);
  [[nodiscard]] bool patch_map(const model::Directory& directory,
                               const model::ShardBounds& changed);
  [[nodiscard]] std::optional<model::ShardBounds> routed_bounds(model::ShardId shard) const;
  [[nodiscard]] bool concerns_this_node(const ShardChanges& changes) const;
  void on_leader(model::ShardId shard);
  void announce_self(const model::Directory& directory, model::ClusterVersion version);
  port::Task<> follow();

  Parts parts_;
  Listener& listener_;
  RateLimitedLog log_;  // a blocked step is retried several times a second
  TimeoutSync timeouts_{{parts_.executor, parts_.store, parts_.files, log_}};
  LoadSamples samples_;
  ShardReports reports_;
  NodeReports nodes_;
  ReplicaShards shards_;
  LeaderlessHost leaderless_host_;
  leaderless::Service leaderless_;
  router::ClusterRouter router_;
  ShardMapBuilder map_builder_{reports_.heard(), [this](model::ShardId shard) {
                                 return !reports_.leader_of(shard).is_none();
                               }};
  LocalDirectory local_;
  DirectoryAccess directory_;
  DirectoryCheckpoints checkpoints_;
  ReplicaManager replicas_;
  ReplicaAdoption adoption_;
  PrimaryConfigSync primary_configs_;
  DivergedReplicas diverged_;
  ShardReconciler versions_;
  ShardReconciler retention_;
  ShardReconciler fences_;
  RecoveryResponder recovery_responder_;
  FrozenShards frozen_;
  std::unique_ptr<SharedStorageService> shared_storage_;
  std::unique_ptr<port::Timer> timer_;
  std::uint64_t routed_ = 0;    // directory version of the router's map
  std::uint64_t followed_ = 0;  // directory version that the local replicas follow
  // `followed_` was read under the current leader of the meta shard.
  bool is_followed_recent_ = false;
  bool are_leaderless_keys_replicated_ = false;
  bool reading_ = false;
  std::map<std::string, std::string> cluster_addresses_;
  std::map<std::string, std::string> etcd_urls_;
  AdminService* admin_ = nullptr;
  base::Instant announce_again_at_;  // never() while an announcement is in flight
  base::Instant read_again_at_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
