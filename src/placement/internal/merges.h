// Which neighbours are small and quiet enough to become one shard.
//
// Far below where a shard is cut, so that no merge is followed by a split; and never to fewer
// shards than a new keyspace gets, so that one that was idle for an hour is still spread when it
// wakes. Whoever was busy lately is left alone, too: loads that come and go would have it cut and
// merged in turns.
//
// Threads: none.
#pragma once

#include "placement/cluster_info.h"
#include "placement/internal/cluster_model.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::placement {

enum class Merging : std::uint8_t { no, left, right };

// By Picture::shards; each `left` stands before its `right`.
[[nodiscard]] std::vector<Merging> find_merges(const ClusterInfo& cluster_info, Cluster& cluster);

}  // namespace ostraka::placement
