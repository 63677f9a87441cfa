// Finds adjacent shards that are small and idle enough to merge.
//
// The limits are far below the split thresholds, so that a merge is not followed by a split. A
// keyspace never drops below the shard count of a new keyspace, so it is still spread after an idle
// hour. Recently busy shards are skipped, or fluctuating load would split and merge them in turn.
//
// Threads: none.
#pragma once

#include "cluster/placement/cluster_info.h"
#include "cluster/placement/internal/cluster_model.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::placement {

enum class Merging : std::uint8_t { no, left, right };

// Indexed like ClusterInfo::shards; each `left` precedes its `right`.
[[nodiscard]] std::vector<Merging> find_merges(const ClusterInfo& cluster_info, Cluster& cluster);

}  // namespace ostraka::placement
