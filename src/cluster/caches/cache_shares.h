// The shares of the size limits in the shards that this node leads. Threads: the node's reactor.
#pragma once

#include "cluster/agent/shard_reconciler.h"
#include "cluster/caches/cache_limits.h"

#include <cstdint>
#include <map>
#include <memory>

namespace ostraka::cluster {

// Gives a shard its share after a split or merge, in a newly resharded database, and after an
// interrupted change. It must follow the shard map's directory before each tick. That may be stale,
// which is safe because a shard ignores an older version of its limit.
[[nodiscard]] std::unique_ptr<ShardSetting> cache_share_setting(store::Store& store);

// Summed by the number of each database that has a limit.
[[nodiscard]] std::map<std::uint32_t, CacheUsage> led_cache_usage(store::Store& store,
                                                                  router::ClusterRouter& router);

}  // namespace ostraka::cluster
