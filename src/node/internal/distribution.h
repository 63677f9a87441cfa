// Everything on this node about keyspaces that are cut into shards: what the directory says, which
// copies are here, who leads what elsewhere, and, where the home shard is led, the controller.
//
// Clusters without such keyspaces pay a look at one key, twenty times a second. Threads: one
// reactor. Ownership: Machinery; the parts that it is given outlive it.
#pragma once

#include "admin/api/history_requests.h"
#include "admin/api/keyspace_requests.h"
#include "cluster/agent/diverged_replicas.h"
#include "cluster/agent/frozen_shards.h"
#include "cluster/agent/leaderless_host.h"
#include "cluster/agent/mvcc_retention_sync.h"
#include "cluster/agent/primary_config_sync.h"
#include "cluster/agent/replica_adoption.h"
#include "cluster/agent/replica_inspection.h"
#include "cluster/agent/replica_manager.h"
#include "cluster/agent/replica_shard.h"
#include "cluster/agent/shard_versions.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/merge_coordinator.h"
#include "cluster/controller/ring_manager.h"
#include "cluster/directory/directory_access.h"
#include "cluster/directory/directory_checkpoints.h"
#include "cluster/membership/voter_manager.h"
#include "cluster/migration/migration_manager.h"
#include "cluster/rate_limited_log.h"
#include "cluster/reports/shard_reports.h"
#include "cluster/rpc/admin_service.h"
#include "leaderless/service.h"
#include "node/environment.h"
#include "node/internal/cut_counts.h"
#include "placement/overview.h"
#include "router/cluster_router.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node {

class Distribution {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::Engine& engine;
    port::LogStore& wal;
    port::FileSystem& files;
    peer::Transport& transport;
    ProcessInfo& process;
    Log& log;
    model::Holder self;
    kv::StateMachineOptions state;  // of each copy
    router::RouterOptions router;
    base::Duration dead_after;
    base::Duration merge_after;
    std::string name;                           // of this node
    std::map<std::string, std::string> labels;  // given at the start, until the directory has them
    port::LogStore& journal;
    leaderless::Options leaderless;
    std::uint64_t seed;  // of this start
    model::ClusterId cluster;
  };

  explicit Distribution(const Parts& parts);
  ~Distribution();
  Distribution(const Distribution&) = delete;
  Distribution& operator=(const Distribution&) = delete;

  [[nodiscard]] router::ClusterRouter& router() { return router_; }
  [[nodiscard]] const router::ClusterRouter& router() const { return router_; }
  [[nodiscard]] cluster::ShardReports& reports() { return reports_; }
  // Whether anti-entropy can bring this node's leaderless rows back. False while that is unknown.
  [[nodiscard]] bool are_leaderless_keys_replicated() const {
    return are_leaderless_keys_replicated_;
  }
  [[nodiscard]] leaderless::Service& leaderless() { return leaderless_; }
  [[nodiscard]] CutCounts& cut_counts() { return cut_counts_; }
  [[nodiscard]] std::uint64_t lost_writes() const { return parted_.lost_writes(); }
  // As CopyKeeper::kept().
  [[nodiscard]] std::map<model::ShardId, std::string> kept() const { return copies_.kept(); }
  // Told whenever the router has got another map.
  std::function<void()> on_routed;
  // By what this node hears, whether it controls or not.
  [[nodiscard]] placement::Overview overview() const;
  // Opens what the disk has. Blocks (start-up); the home shard is open.
  void open_stored() { copies_.open_stored(); }
  // From then on the directory is followed, and requests are answered through `admin`.
  void begin(cluster::Admin& admin);
  // Where clients of Redis Cluster reach this node, by keyspace.
  void announce(std::map<std::string, std::string> cluster_addresses) {
    cluster_addresses_ = std::move(cluster_addresses);
  }
  // The body of a frame shard_report.
  void on_report(model::NodeId from, base::ByteView body);
  // As store::StoreListener.
  void on_role(model::ShardId shard);
  void on_split(model::ShardId shard, model::ShardId child);
  void on_merge(model::ShardId shard, model::ShardId right) {
    reports_.on_change(shard);
    reports_.on_change(right);
  }
  // Offers every leadership to another node; nobody waits for the answers.
  void hand_over();
  void stop();

 private:
  void look();
  void look_at_moves();
  void route();
  void on_leader(model::ShardId shard);
  void announce_self(const model::Directory& directory);
  void answer_early(bool may_begin);
  void follow();

  Parts parts_;
  cluster::GuardedLog log_;  // a step that has to wait is tried several times a second
  cluster::LoadSamples samples_;
  cluster::ShardReports reports_;
  cluster::NodeReports nodes_;
  cluster::ReplicaShards shards_;
  cluster::LeaderlessHost leaderless_host_;
  leaderless::Service leaderless_;
  router::ClusterRouter router_;
  cluster::LocalDirectory local_;
  cluster::DirectoryAccess directory_;
  cluster::DirectoryCheckpoints checkpoints_;
  cluster::CopyKeeper copies_;
  cluster::Adoption adoption_;
  cluster::Appointments appointments_;
  cluster::PartedCopies parted_;
  cluster::PieceVersions versions_;
  cluster::HistoryKeeper histories_;
  cluster::ShardOrders orders_;
  cluster::CopyAnswers copy_answers_;
  cluster::ShardRecovery recovery_;
  cluster::Merger merger_;
  cluster::Controller controller_;
  cluster::VoterKeeper voters_;
  cluster::FrozenShards frozen_;
  cluster::RingKeeper rings_;
  admin::KeyspaceRequests requests_;
  admin::HistoryRequests history_requests_;
  cluster::Mover mover_;
  CutCounts cut_counts_;
  std::unique_ptr<port::Timer> moves_timer_;
  std::unique_ptr<port::Timer> timer_;
  std::uint64_t routed_ = 0;           // version of the directory that the router has
  std::set<model::ShardId> expected_;  // by it, from splits
  std::uint64_t followed_ = 0;         // and that the copies here are of
  // `followed_` was read under the present leader of the home shard.
  bool is_followed_recent_ = false;
  bool are_leaderless_keys_replicated_ = false;
  bool reading_ = false;
  bool is_stopped_ = false;
  std::map<std::string, std::string> cluster_addresses_;
  cluster::Admin* admin_ = nullptr;
  // Asked in the first moments of a cluster, before its version is raised.
  struct Early {
    std::string what;
    std::string body;
    admin::KeyspaceRequests::OnReply on_reply;
    base::Instant deadline;
  };
  std::vector<Early> early_;
  base::Instant announce_again_at_;
  base::Instant read_again_at_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::node
