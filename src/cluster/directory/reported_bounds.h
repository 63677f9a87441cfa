// Applies the bounds that shard leaders report to directory records. The controller uses the result
// to correct the directory, and routers use it before that correction is committed.
//
// Threads: pure functions.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "model/directory.h"

#include <map>
#include <vector>

namespace ostraka::cluster {

// `shards`: a directory's sorted records. A shard that reports a wider range than its record has
// absorbed its neighbours. The report is ignored if the records lack the shard that follows it.
void take_bounds(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard);

// Call after take_bounds(). An expected child exists once its parent reports that it ends where the
// child begins. A higher epoch alone does not prove that, because after a merge one parent can have
// two expected children.
void take_splits(std::vector<model::ShardRecord>& shards,
                 const std::map<model::ShardId, ReceivedShardReport>& heard);

// The shard that the expected `child` is, or was, split from; null if there is none.
[[nodiscard]] model::ShardRecord* parent_of(const model::ShardRecord& child,
                                            std::vector<model::ShardRecord>& shards);

}  // namespace ostraka::cluster
