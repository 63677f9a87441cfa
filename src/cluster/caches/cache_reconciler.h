// Gives each shard that this node leads its share of the size limit in the directory: after a
// split or merge, in a newly resharded database, and after an interrupted change.
//
// The local directory may be stale, which is safe because a shard ignores an older version of its
// limit. Only shards that differ are written, so the others stay quiesced.
// Threads: the node's reactor.
#pragma once

#include "cluster/caches/cache_limits.h"
#include "model/ids.h"
#include "routing/router/callback_client.h"

#include <cstdint>
#include <functional>
#include <map>
#include <set>

namespace ostraka::cluster {

class CacheReconciler {
 public:
  explicit CacheReconciler(const CacheLimits::Parts& parts)
      : parts_(parts), caller_(parts.executor, parts.router) {}

  // Called periodically.
  void tick();
  // The shards that this node leads, summed by the number of each database that has a limit.
  [[nodiscard]] std::map<std::uint32_t, CacheUsage> led_usage() const;

 private:
  struct LedShard {
    model::ShardId id;
    model::KeyspaceId keyspace;
    std::uint32_t database = 0;
    const model::CacheRecord& record;
    CacheLayout layout = {};
    codec::CacheShardStatus status = {};
  };

  // Visits the shards of databases that have a record.
  void visit_led_shards(const std::function<void(const LedShard&)>& visit) const;

  CacheLimits::Parts parts_;
  router::CallbackClient caller_;
  std::set<model::ShardId> in_flight_;
};

}  // namespace ostraka::cluster
