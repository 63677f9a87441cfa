// Sums of replica counters. A node keeps the sum of its closed replicas, so that its counter
// metrics do not decrease when a replica is removed.
//
// Threads: values.
#pragma once

#include "replication/replica/replica.h"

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
