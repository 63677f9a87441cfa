// What the leaders say of how far their shards reach, put into the records of the directory: it is
// corrected by it, and clients are routed by it before it is.
//
// Threads: pure functions.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "model/directory.h"

#include <map>
#include <vector>

namespace ostraka::cluster {

// `shards`: of a directory, sorted. A shard that reaches further than its record says has merged
// its neighbours.
void take_bounds(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard);

// After take_bounds(). An expected shard exists when its parent reports that it ends where the
// expected one begins. A higher epoch alone does not show that: after a merge one parent can have
// two expected children.
void take_splits(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard);

// The shard that an expected one is to be split off from, or was; null: nobody.
[[nodiscard]] model::ShardRecord* parent_of(const model::ShardRecord& child,
                                            std::vector<model::ShardRecord>& shards);

}  // namespace ostraka::cluster
