// The cluster-wide decisions: placement of replicas, merges, unsafe recovery, the voters of the
// meta shard, the rings of leaderless keyspaces, and online resharding of databases 0 to 15.
//
// Every node has a ControlPlane, but it acts only while the node leads the meta shard. Threads: one
// reactor. Ownership: the parts that it is given outlive it.
#pragma once

#include "base/time.h"
#include "cluster/agent/shard_agent.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/manual_placement.h"
#include "cluster/controller/merge_controller.h"
#include "cluster/controller/ring_controller.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/membership/voter_controller.h"
#include "cluster/migration/migration_manager.h"
#include "cluster/placement/overview.h"
#include "cluster/rpc/admin_service.h"

#include <cstddef>
#include <memory>

namespace ostraka::cluster {

class ControlPlane {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    ShardAgent& agent;
    model::NodeId self;
    base::Duration dead_after;
    base::Duration merge_after;
    std::size_t reactors = 1;
  };

  explicit ControlPlane(const Parts& parts);

  // The controller sends its steps to the leaders of shards through `admin`.
  void start_controller(AdminService& admin);
  void start_voter_management(AdminService& admin);
  void stop();

  // The router has a new shard map. Starts or resumes the migrations that it shows.
  void on_routed();
  // Whether the router's shard map shows a migration in progress.
  [[nodiscard]] bool is_migrating() const;
  // The cluster according to the reports received here. Works on any node.
  [[nodiscard]] placement::ClusterInfo local_cluster_info() const;
  [[nodiscard]] placement::Overview overview() const {
    return placement::overview(local_cluster_info());
  }

  [[nodiscard]] Controller& controller() { return controller_; }
  [[nodiscard]] MergeController& merge_controller() { return merge_controller_; }
  [[nodiscard]] ManualPlacement& orders() { return orders_; }
  [[nodiscard]] ShardRecovery& recovery() { return recovery_; }
  [[nodiscard]] RingController& rings() { return rings_; }

 private:
  [[nodiscard]] const model::Directory& directory() const {
    return parts_.agent.router().map().directory();
  }
  void poll_migrations();

  Parts parts_;
  ManualPlacement orders_;
  ShardRecovery recovery_;
  MergeController merge_controller_;
  Controller controller_;
  VoterController voters_;
  RingController rings_;
  MigrationManager migrations_;
  std::unique_ptr<port::Timer> migration_timer_;
  base::Instant release_poll_at_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::cluster
