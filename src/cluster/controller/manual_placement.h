// What operators order by hand: a shard's copy goes from one node to another, another node leads,
// two neighbours are merged.
//
// Copies move by the planner's own steps, under the rules of every other move. The orders are in
// the directory until they are over, and so is what rests for an hour after one: whoever leads the
// home shard next goes on with them, and tells those who wait how far they are. Evenness and spread
// do not move what rests, a lost or drained node does. A pin is a rest without end, of copies and
// leader alike; it is kept as the shard's order to lead. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/directory/directory_access.h"
#include "model/directory.h"
#include "placement/cluster_info.h"
#include "port/executor.h"
#include "store/store.h"

#include <map>
#include <optional>
#include <string>

namespace ostraka::cluster {

class ManualPlacement {
 public:
  ManualPlacement(port::Executor& executor, store::Store& store)
      : executor_(executor), store_(store) {}

  // What the asker is told, and what the directory has to keep first, if anything.
  struct Answer {
    std::string text;
    std::optional<model::ManualPlacementRecord> order = {};
  };

  // {"shard":ID, "from":NODE, "to":NODE, "force":BOOL, "begun":BOOL} orders a move, or says how far
  // it is: the answer's "state" is waiting, copying, voting, done or failed, with a "text" why.
  // `force`: though copies would share a host, or another label that keeps them apart. `begun`: the
  // asker was told before that it was ordered, and orders nothing anew. With "pin":true the shard
  // is pinned when the move is done. Errors: invalid_argument, not_found, already_exists, busy,
  // no_leader.
  [[nodiscard]] base::Result<Answer> move(const std::string& body,
                                          const model::Directory& directory,
                                          const placement::ClusterInfo& cluster_info) const;
  // {"shard":ID, "to":NODE}: what its leader is to do. Errors: the same.
  [[nodiscard]] base::Result<ShardStep> transfer(const std::string& body,
                                                 const placement::ClusterInfo& cluster_info) const;
  // {"shard":ID}: ends its pin and every other rest. Errors: invalid_argument, not_found.
  [[nodiscard]] static base::Result<DirectoryChange> unpin(const std::string& body,
                                                           const model::Directory& directory);
  [[nodiscard]] static bool is_pinned(const model::Directory& directory, model::ShardId shard);
  // That `to` leads: for an hour, or with `pin` until the shard is unpinned.
  [[nodiscard]] model::ManualPlacementRecord request_leader_transfer(model::ShardId shard,
                                                                     model::NodeId to,
                                                                     bool pin) const;
  // An order of this moment, as to merge a shard with the one before it.
  [[nodiscard]] model::ManualPlacementRecord order_of(model::ManualPlacementId id,
                                                      model::NodeId to = {}) const;

  // Before each plan: orders and what rests go into the picture, and what the directory has to
  // learn of them into the change.
  void follow(const model::Directory& directory, placement::ClusterInfo& cluster_info,
              DirectoryChange& change);
  // Whether something is to be done, as of the last follow().
  [[nodiscard]] bool any() const { return any_; }
  // What is ordered for a shard and not done, for people; empty: nothing.
  [[nodiscard]] std::string text_of(const model::Directory& directory, model::ShardId shard) const;
  // Why the shard's latest move or merge failed within the last hour; empty: none did.
  [[nodiscard]] static std::string failure_of(const model::Directory& directory,
                                              model::ShardId shard);
  // Another node leads the home shard.
  void forget();

 private:
  // What only whoever follows an order knows of it.
  struct Watch {
    base::Instant answered;                        // the target, last
    std::optional<base::Instant> both_since = {};  // both nodes have a copy that counts
  };

  [[nodiscard]] model::ManualPlacementRecord judge(const model::ManualPlacementRecord& order,
                                                   placement::ShardInfo& shard,
                                                   const placement::ClusterInfo& cluster_info);
  // True when it has put a pin into the change.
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
                                          const placement::ClusterInfo& cluster_info) const;
  [[nodiscard]] base::Status check_others(const placement::ShardInfo& shard,
                                          const placement::ReplicaMove& move,
                                          const placement::ClusterInfo& cluster_info) const;
  [[nodiscard]] base::Status check_spread(const placement::ShardInfo& shard,
                                          const placement::ReplicaMove& move,
                                          const placement::ClusterInfo& cluster_info) const;

  port::Executor& executor_;
  store::Store& store_;
  std::map<model::ShardId, Watch> watched_;  // moves under way
  bool any_ = false;
};

}  // namespace ostraka::cluster
