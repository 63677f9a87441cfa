// Brings the shards that keyspaces are cut into to the cluster version of the home shard: each has
// a log of its own, and what a version brought may stand in it only behind the entry that raises
// it.
//
// Threads: the node's reactor.
#pragma once

#include "model/cluster_version.h"
#include "model/ids.h"
#include "store/store.h"

#include <set>

namespace ostraka::cluster {

class ShardVersionUpgrader {
 public:
  explicit ShardVersionUpgrader(store::Store& store) : store_(store) {}

  // This node may lead the shard now.
  void on_role(model::ShardId shard);
  // Now and then. Costs nothing while nothing is behind.
  void tick();

 private:
  [[nodiscard]] bool is_behind(model::ShardId shard) const;

  store::Store& store_;
  model::ClusterVersion of_meta_shard_;
  std::set<model::ShardId> behind_;  // that this node led when it looked
};

}  // namespace ostraka::cluster
