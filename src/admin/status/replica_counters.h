// What copies of shards have counted, added up. A node keeps one for those that it has closed, so
// that no counter of its metrics falls when a copy leaves.
//
// Threads: values.
#pragma once

#include "replica/replica.h"

#include <cstdint>

namespace ostraka::admin {

struct ReplicaCounters {
  replica::Counters replica;
  std::uint64_t resent_bytes = 0;
  std::uint64_t cache_hits = 0;
  std::uint64_t cache_misses = 0;
  std::uint64_t expired_keys = 0;

  void add(replica::Replica& copy);
};

}  // namespace ostraka::admin
