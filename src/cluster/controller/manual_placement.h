// Manual placement orders from operators: move a replica, transfer leadership, or merge two
// adjacent shards.
//
// A manual move uses the planner's steps and follows the same rules as any other move. Orders are
// stored in the directory, so the next leader of the meta shard continues them and can report their
// progress. A completed order stays there for an hour as a cooldown, during which balancing and
// spreading leave the result alone; a dead or draining node still causes a move. A pin is an
// unlimited cooldown for both the replicas and the leader, stored as the shard's leadership order.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/directory/directory_access.h"
#include "cluster/placement/cluster_info.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"

#include <map>
#include <optional>
#include <string>

namespace ostraka::cluster {

class ManualPlacement {
 public:
  ManualPlacement(port::Executor& executor, store::Store& store)
      : executor_(executor), store_(store) {}

  // The reply, and the directory change, if any, to commit before replying.
  struct Answer {
    std::string text;
    std::optional<model::ManualPlacementRecord> order = {};
  };

  // {"shard":ID, "from":NODE, "to":NODE, "force":BOOL, "begun":BOOL} orders a move or returns its
  // progress. The reply's "state" is waiting, copying, voting, done or failed, and "text" explains
  // it. `force`: move even if replicas would share a host or another spread label. `begun`: the
  // caller is polling an accepted order, so no new order is created. With "pin":true the shard is
  // pinned after the move. Errors: invalid_argument, not_found, already_exists, busy, no_leader.
  [[nodiscard]] base::Result<Answer> move(const std::string& body,
                                          const model::Directory& directory,
                                          const placement::ClusterInfo& cluster_info) const;
  // {"shard":ID, "to":NODE}: returns the step for the shard's leader. Errors: as move().
  [[nodiscard]] base::Result<ShardStep> transfer(const std::string& body,
                                                 const placement::ClusterInfo& cluster_info) const;
  // {"shard":ID}: removes the shard's pin and cooldowns. Errors: invalid_argument, not_found.
  [[nodiscard]] static base::Result<DirectoryChange> unpin(const std::string& body,
                                                           const model::Directory& directory);
  [[nodiscard]] static bool is_pinned(const model::Directory& directory, model::ShardId shard);
  // An order that `to` leads the shard: for an hour, or with `pin` until the shard is unpinned.
  [[nodiscard]] model::ManualPlacementRecord request_leader_transfer(model::ShardId shard,
                                                                     model::NodeId to,
                                                                     bool pin) const;
  // A new order with the current time, such as an order to merge a shard into its left neighbour.
  [[nodiscard]] model::ManualPlacementRecord order_of(model::ManualPlacementId id,
                                                      model::NodeId to = {}) const;

  // Called before each plan. Adds orders and cooldowns to `cluster_info`, and their state changes
  // to `change`.
  void follow(const model::Directory& directory, placement::ClusterInfo& cluster_info,
              DirectoryChange& change);
  // Whether the last follow() found an unfinished order.
  [[nodiscard]] bool any() const { return any_; }
  // Describes the shard's unfinished order; empty if there is none.
  [[nodiscard]] std::string text_of(const model::Directory& directory, model::ShardId shard) const;
  // Why the shard's latest move or merge failed within the last hour; empty if none failed.
  [[nodiscard]] static std::string failure_of(const model::Directory& directory,
                                              model::ShardId shard);
  // Called when this node no longer leads the meta shard.
  void forget();

 private:
  // The progress of a move, kept only in the controller's memory.
  struct Watch {
    base::Instant answered;  // when the target last answered
    // Since when the target votes and the source remains.
    std::optional<base::Instant> both_since = {};
  };

  [[nodiscard]] model::ManualPlacementRecord judge(const model::ManualPlacementRecord& order,
                                                   placement::ShardInfo& shard,
                                                   const placement::ClusterInfo& cluster_info);
  // Returns true if it added a pin to the change.
  [[nodiscard]] bool follow_move(const model::ManualPlacementRecord& order,
                                 const model::Directory& directory,
                                 const model::ManualPlacementRecord& now, DirectoryChange& change);
  [[nodiscard]] model::ManualPlacementRecord ended(model::ManualPlacementRecord order,
                                                   model::ManualPlacementState state,
                                                   std::string reason) const;
  [[nodiscard]] base::Duration age_of(const model::ManualPlacementRecord& order) const;
  [[nodiscard]] std::string text_of(const model::ManualPlacementRecord& order,
                                    const placement::ShardInfo& shard) const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;
  [[nodiscard]] base::Result<model::NodeId> node_in(const std::string& body, const char* key) const;
  [[nodiscard]] std::string replica_nodes_of(const placement::ShardInfo& shard) const;
  [[nodiscard]] base::Status check(const placement::ShardInfo& shard,
                                   const placement::ReplicaMove& move,
                                   const placement::ClusterInfo& cluster_info) const;
  [[nodiscard]] base::Status check_target(model::NodeId node,
                                          const placement::ClusterInfo& cluster_info,
                                          bool may_be_witness) const;
  [[nodiscard]] base::Status check_others(const placement::ShardInfo& shard,
                                          const placement::ReplicaMove& move,
                                          const placement::ClusterInfo& cluster_info) const;
  [[nodiscard]] base::Status check_spread(const placement::ShardInfo& shard,
                                          const placement::ReplicaMove& move,
                                          const placement::ClusterInfo& cluster_info) const;

  port::Executor& executor_;
  store::Store& store_;
  std::map<model::ShardId, Watch> watched_;  // moves in progress
  bool any_ = false;
};

}  // namespace ostraka::cluster
