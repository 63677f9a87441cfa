// Where the home shard is led: sees to it that every shard has its copies, spread and balanced.
//
// Once a second it puts the directory and the nodes' reports together to a picture, and carries out
// the steps that src/placement draws from it. Nobody needs it to read, write or fail over. What it
// believes may be old: a step names the configuration that it was judged by, a change of the
// directory the version that was read, and whoever knows better refuses. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/controller/manual_placement.h"
#include "cluster/controller/merge_controller.h"
#include "cluster/controller/stuck_replicas.h"
#include "cluster/controller/unsafe_recovery.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/reports/node_reports.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "peer/transport.h"
#include "placement/placement.h"
#include "port/executor.h"
#include "store/store.h"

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
    // A node that is silent for so long is given up: its copies are made good elsewhere.
    base::Duration dead_after = base::Duration::seconds(300);
  };

  explicit Controller(const Parts& parts);

  void begin(AdminService& admin);
  void stop();
  // A split may be over.
  void on_leader_heard(model::ShardId shard);
  // There is something new to do: does not wait for its next round.
  void hurry();
  // A step that an operator wants.
  void ask(ShardStep step, std::move_only_function<void(base::Status)> on_done);
  // For how long nothing was heard of a node; since this node leads at most.
  [[nodiscard]] base::Duration silence_duration(model::NodeId node) const;
  // For the shards of a new keyspace. Errors: no_quorum (no node is there).
  [[nodiscard]] base::Result<std::vector<std::vector<model::ReplicaNode>>> choose_initial_members(
      const model::Directory& directory, const model::KeyspaceRecord& keyspace,
      std::size_t shards) const;
  [[nodiscard]] placement::ClusterInfo cluster_info_of(const model::Directory& directory) const;

 private:
  using Splits = std::vector<std::pair<model::ShardId, std::string>>;

  [[nodiscard]] bool leads() const;
  void tick();
  void work(const ReadDirectory& now);
  // Where the directory's copy of who holds what is not what the groups say.
  [[nodiscard]] DirectoryChange corrections(const ReadDirectory& now);
  void correct_replica_nodes(model::ShardRecord& shard, const ShardReport& report);
  [[nodiscard]] bool has_left(model::ShardId shard, model::NodeId node, const ShardReport& report);
  // `parent`: null when the split cannot be asked for in this round.
  void ask_for_split(const model::ShardRecord& child, const model::ShardRecord* parent);
  [[nodiscard]] bool is_electing() const;
  [[nodiscard]] bool can_merge() const;
  void expect(model::Directory& directory, const Splits& splits, DirectoryChange& change);
  // As its leader said lately; null: nobody did.
  [[nodiscard]] const ShardReport* report_of(model::ShardId shard) const;
  void carry_out(const ReadDirectory& now, const std::vector<placement::Step>& steps);
  void send(const ShardStep& step, const std::string& reason);
  void note_nodes();
  [[nodiscard]] placement::ShardInfo cluster_info_of(const model::ShardRecord& record) const;
  [[nodiscard]] model::ReplicaNode replica_node_of(model::NodeId node) const;

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::unique_ptr<port::Timer> timer_;
  bool working_ = false;
  std::optional<ReadDirectory> known_;  // as it was read last
  // When each node was last connected, as this leader has seen it.
  std::map<model::NodeId, base::Instant> reported_nodes_;
  // Shards with a step under way, and until when nothing else is tried.
  std::map<model::ShardId, base::Instant> changing_;
  // Shards that are to be split off, and from when on that may be.
  std::map<model::ShardId, base::Instant> announced_;
  // Holders that the directory names and the group does not have yet, and until when they may come;
  // and those that it had when it was heard of last.
  std::map<std::pair<model::ShardId, model::NodeId>, base::Instant> arriving_;
  std::set<std::pair<model::ShardId, model::NodeId>> present_;
  StuckReplicas stuck_{parts_.reports, parts_.nodes};
  bool balancing_ = false;  // as the last plan left it
  bool recovering_ = false;
  bool expecting_ = false;  // the directory names shards that are to be split off
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
