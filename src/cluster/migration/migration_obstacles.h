// What keeps a migration from ending, and what the operator can do about it (docs/design/0020).
//
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "cluster/placement/cluster_info.h"
#include "model/directory.h"

#include <functional>
#include <set>
#include <string>

namespace ostraka::cluster {

// The shards that have no leader while a node of theirs is down.
[[nodiscard]] std::set<model::ShardId> unavailable_shards(
    const placement::ClusterInfo& cluster_info, model::KeyspaceId keyspace);

struct ShardOutage {
  std::set<model::ShardId> unavailable = {};
  // Those of them that cannot get a leader without nodes that have been silent for long.
  std::set<model::ShardId> lost = {};
  // Those of the lost ones whose silent nodes were all removed. Any other shard may still serve
  // clients beyond a partition.
  std::set<model::ShardId> removed = {};
};
[[nodiscard]] ShardOutage outage_of(const model::Directory& directory,
                                    const placement::ClusterInfo& cluster_info,
                                    model::KeyspaceId keyspace,
                                    const std::function<base::Duration(model::NodeId)>& silence,
                                    base::Duration dead_after);

// A member that has long been silent, and has a replica of an unavailable shard; or none.
[[nodiscard]] model::NodeId absent_holder(const placement::ClusterInfo& cluster_info,
                                          model::KeyspaceId keyspace);

// For the record that carries the progress. Empty if nothing is in the way.
[[nodiscard]] std::string obstacle_text(const model::KeyspaceRecord& keyspace,
                                        const placement::ClusterInfo& cluster_info);

}  // namespace ostraka::cluster
