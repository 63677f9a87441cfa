// Raises the shards of keyspaces to the meta shard's cluster version. Each shard has its own log,
// where entries of a new version may appear only after the entry that raises the version.
//
// Threads: the node's reactor.
#pragma once

#include "model/cluster_version.h"
#include "model/ids.h"
#include "replication/replica_store/store.h"

#include <set>

namespace ostraka::cluster {

class ShardVersionUpgrader {
 public:
  explicit ShardVersionUpgrader(store::Store& store) : store_(store) {}

  // This node may have become the shard's leader.
  void on_role(model::ShardId shard);
  // Called periodically. Does no work while all shards are up to date.
  void tick();

 private:
  [[nodiscard]] bool is_behind(model::ShardId shard) const;

  store::Store& store_;
  model::ClusterVersion of_meta_shard_;
  std::set<model::ShardId> behind_;  // outdated shards that this node led at the last check
};

}  // namespace ostraka::cluster
