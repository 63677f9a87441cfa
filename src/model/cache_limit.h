// The size limit of a database and its eviction policy: Redis' `maxmemory` and `maxmemory-policy`.
// Values only. Design: docs/design/0052.
#pragma once

#include "model/ids.h"

#include <cstdint>

namespace ostraka::model {

// The values are stored; never reuse one.
enum class EvictionPolicy : std::uint8_t {
  noeviction = 0,
  allkeys_lru = 1,
  allkeys_lfu = 2,
  allkeys_random = 3,
  volatile_lru = 4,
  volatile_lfu = 5,
  volatile_random = 6,
  volatile_ttl = 7,
};

// Only keys with a TTL may be evicted.
[[nodiscard]] constexpr bool is_volatile(EvictionPolicy policy) {
  return policy >= EvictionPolicy::volatile_lru;
}

struct CacheLimit {
  std::uint64_t bytes = 0;  // 0: no limit
  EvictionPolicy policy = EvictionPolicy::noeviction;
  friend bool operator==(const CacheLimit&, const CacheLimit&) = default;
};

struct CacheId {
  // For databases 0 to 15, their keyspace in the meta shard, also while they are sharded.
  KeyspaceId keyspace;
  friend auto operator<=>(const CacheId&, const CacheId&) = default;
};

// The directory's record. It remains when the limit is removed, so that `version` keeps rising.
struct CacheRecord {
  CacheId id;
  std::uint64_t version = 0;  // rises with each change; a shard ignores a lower one
  CacheLimit limit = {};
  friend bool operator==(const CacheRecord&, const CacheRecord&) = default;
};

}  // namespace ostraka::model
