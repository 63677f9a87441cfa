// The placement controller. It runs on the leader of the meta shard and keeps every shard
// replicated, spread and balanced. Once a second it builds a ClusterInfo from the directory and the
// nodes' reports, and executes the steps that src/cluster/placement plans. Reads, writes and
// failover do not depend on it. Design: docs/design/0009.
//
// Its view may be stale, and a deposed controller may still be running. Each step therefore carries
// the configuration or epoch that it was planned for, and each directory change the version that
// was read. The recipient rejects whatever is out of date.
//
// Replica move: replaces one voter of a shard.
// Invariant: a move removes the old voter only in the change that promotes a caught-up replacement.
// 1. The directory assigns the shard to the new node, which creates an empty replica.
// 2. The shard's leader adds that replica as a learner, and it receives a snapshot.
// 3. One joint consensus change promotes the learner and removes the old voter.
// 4. When the leader's report no longer lists the old node, the directory drops it, and the node
//    deletes its replica (agent/replica_retention.h).
//
// Failures:
// - A step is lost or rejected, or the controller changes: the next plan continues from the
//   reported state.
// - The assignment never reaches the group: it expires after kArrival.
// - The learner stops answering: it is removed (stuck_replicas.h), and the old voter stays.
// - The shard has no leader: the move waits for the next leader's report.
//
// Shard split: the controller's side of storage/kv/reshard/split.h.
// Invariant: the directory lists a child before the child exists, so no node mistakes it for a
// dropped shard.
// 1. The directory records the child as `expected`.
// 2. The parent's leader proposes the split entry. Each replica applies it without copying data.
// 3. When the parent reports that it ends at the split key, both records are corrected.
//
// Failures:
// - The request is lost, or the controller changes: the current controller repeats step 2, with the
//   same child identifier, until step 3 happens. A duplicate has no effect.
// - A delayed split arrives after a merge: the epoch rejects it.
// - A router has an old map: it gets the definite error wrong_shard and retries.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/controller/failed_transfers.h"
#include "cluster/controller/manual_placement.h"
#include "cluster/controller/merge_controller.h"
#include "cluster/controller/stuck_replicas.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/placement/placement.h"
#include "cluster/reports/node_liveness.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class AdminService;

class Controller {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    const ShardReports& reports;
    const NodeReports& nodes;
    DirectoryAccess& directory;
    MergeController& merge_controller;
    ManualPlacement& orders;
    ShardRecovery& recovery;
    Log& log;
    model::NodeId self;
    // A node that is absent for this long is declared dead, and its shards are re-replicated.
    base::Duration dead_after = base::Duration::seconds(300);
    std::size_t reactors = 1;  // of this node; the other nodes are assumed to have as many
  };

  explicit Controller(const Parts& parts);

  void begin(AdminService& admin);
  void stop();
  // A split may have completed.
  void on_leader_heard(model::ShardId shard);
  // Starts the next round immediately, because there is new work.
  void hurry();
  // Sends a step, such as an operator's, to the shard's leader.
  void ask(ShardStep step, std::move_only_function<void(base::Status)> on_done);
  // How long the node has been silent, counted from this node's election at the earliest.
  [[nodiscard]] base::Duration silence_duration(model::NodeId node) const {
    return liveness_.silence_of(node);
  }
  [[nodiscard]] const NodeLiveness& liveness() const { return liveness_; }
  // Whether other nodes reach the node, although this node does not.
  [[nodiscard]] bool is_cut_off_from(model::NodeId node) const;
  // Places the shards of a new keyspace. Errors: no_quorum (too few nodes are up).
  [[nodiscard]] base::Result<std::vector<std::vector<model::ReplicaNode>>> choose_initial_members(
      const model::Directory& directory, const model::KeyspaceRecord& keyspace,
      std::size_t shards) const;
  [[nodiscard]] placement::ClusterInfo cluster_info_of(const model::Directory& directory) const;

 private:
  using Splits = std::vector<std::pair<model::ShardId, std::string>>;
  using StepsWithReasons = std::vector<std::pair<ShardStep, std::string>>;

  [[nodiscard]] bool leads() const;
  void tick();
  port::Task<> read_and_work();
  void work(const ReadDirectory& now);
  // The change that brings the directory in line with what the shard leaders report.
  [[nodiscard]] DirectoryChange corrections(const ReadDirectory& now);
  void correct_replica_nodes(model::ShardRecord& shard, const ShardReport& report);
  [[nodiscard]] bool has_left(model::ShardId shard, model::NodeId node, const ShardReport& report);
  // `parent` is null if the split cannot be requested in this round.
  void ask_for_split(const model::ShardRecord& child, const model::ShardRecord* parent);
  void mark_hot_shards(placement::ClusterInfo& cluster_info);
  [[nodiscard]] bool is_electing() const;
  [[nodiscard]] bool can_merge() const;
  void expect(model::Directory& directory, const Splits& splits, DirectoryChange& change);
  // The leader's recent report; null if there is none.
  [[nodiscard]] const ShardReport* report_of(model::ShardId shard) const;
  void carry_out(const ReadDirectory& now, const std::vector<placement::Step>& steps);
  port::Task<> commit_and_send(ReadDirectory now, DirectoryChange change, StepsWithReasons steps);
  void send(const ShardStep& step, const std::string& reason);
  [[nodiscard]] placement::ShardInfo cluster_info_of(const model::ShardRecord& record) const;
  [[nodiscard]] model::ReplicaNode replica_node_of(model::NodeId node) const;

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::unique_ptr<port::Timer> timer_;
  bool is_reading_ = false;
  std::optional<ReadDirectory> known_;  // the last directory read
  NodeLiveness liveness_{
      {parts_.executor, parts_.store, parts_.transport, parts_.nodes, parts_.self}};
  // Shards with a step in flight, and until when no other step is sent.
  std::map<model::ShardId, base::Instant> changing_;
  // Expected children, and the earliest time at which each split may be requested.
  std::map<model::ShardId, base::Instant> announced_;
  // Replicas that the directory lists but the group has not admitted yet, with their deadlines; and
  // the replicas in each group's last report.
  std::map<std::pair<model::ShardId, model::NodeId>, base::Instant> arriving_;
  std::set<std::pair<model::ShardId, model::NodeId>> present_;
  std::map<model::ShardId, base::Instant> hot_since_;
  StuckReplicas stuck_{parts_.reports, parts_.nodes};
  FailedTransfers failed_transfers_;
  bool balancing_ = false;  // from the last plan
  bool recovering_ = false;
  bool expecting_ = false;  // the directory lists expected children of splits
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
